#!/bin/bash
. "$(dirname "$0")/../env.sh"
mkdir -p /var/lib/kubelet; : > /var/lib/kubelet/empty
# cgroupRoot: each node has its own subtree of this machine's cgroups, and cadvisor counts only that.
# failCgroupV1, failSwapOn: the machine may have cgroup v1 and swap; since 1.35, cgroup v1 must be allowed explicitly.
# oomScoreAdj 0: it cannot be lowered here. resolvConf: empty, because the cluster resolves only its own names.
# nodeLeaseDurationSeconds 8: renewed every 2 s, for NODE_GRACE. evictionHard: the disk is shared by the whole machine.
# imageGC 100: images could not be pulled again. shutdownGracePeriod 0: a sandbox has no logind, but a virtual machine does.
cat > /var/lib/kubelet.yaml <<K
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: $NODE_IP
readOnlyPort: 0
healthzBindAddress: 127.0.0.1
authentication: {anonymous: {enabled: false}, webhook: {enabled: true, cacheTTL: 10s}, x509: {clientCAFile: "$PKI/ca.crt"}}
authorization: {mode: Webhook}
tlsCertFile: "$PKI/$NODE.crt"
tlsPrivateKeyFile: "$PKI/$NODE.key"
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
cgroupsPerQOS: true
cgroupRoot: /$CLUSTER/$NODE
enforceNodeAllocatable: [pods]
failSwapOn: false
failCgroupV1: false
oomScoreAdj: 0
clusterDomain: cluster.local
clusterDNS: [$DNS_IP]
resolvConf: /var/lib/kubelet/empty
volumePluginDir: /var/lib/kubelet/volume-plugins
maxPods: 110
nodeStatusUpdateFrequency: 5s
nodeLeaseDurationSeconds: 8
syncFrequency: 10s
serializeImagePulls: false
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 100Mi, nodefs.available: 1%, imagefs.available: 1%, nodefs.inodesFree: 1%}
shutdownGracePeriod: ${SHUTDOWN_GRACE:-0s}
K
until [ -e /run/images.loaded ]; do sleep 0.05; done # else the first pods run into the back-off of image pulls
until_ok api_answers                                 # else the retries of the registration back off up to 7 s
# Once a minute, the kubelet removes all containers that do not run, except the newest of each name. If that is one that it is just starting,
# it removes the ended one, and the pod's status loses the reason of the restart. With a minimum age, the new container is not counted.
exec kubelet --v=2 --config=/var/lib/kubelet.yaml --kubeconfig="$PKI/$NODE.kubeconfig" --node-ip="$NODE_IP" --hostname-override="$NODE" \
  --minimum-container-ttl-duration=20s \
  --node-labels="topology.kubernetes.io/region=here,topology.kubernetes.io/zone=zone-$N"

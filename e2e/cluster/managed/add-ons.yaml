# As on GKE, the agent is an ordinary pod, so a webhook sees its address in the place of the API server's.
apiVersion: apps/v1
kind: Deployment
metadata: {name: konnectivity-agent, namespace: kube-system}
spec:
  selector: {matchLabels: {k8s-app: konnectivity-agent}}
  template:
    metadata: {labels: {k8s-app: konnectivity-agent}}
    spec:
      # Tests cut off the other nodes.
      nodeName: node-0
      terminationGracePeriodSeconds: 1
      containers:
      - name: agent
        image: provider/add-ons:1
        command:
        - konnectivity-agent
        - --proxy-server-host=@NODE0_IP@
        - --proxy-server-port=8132
        - --ca-cert=/certificates/ca.crt
        - --agent-cert=/certificates/konnectivity-agent.crt
        - --agent-key=/certificates/konnectivity-agent.key
        readinessProbe: {httpGet: {path: /readyz, port: 8093}, periodSeconds: 1}
        volumeMounts: [{name: certificates, mountPath: /certificates}]
      volumes: [{name: certificates, secret: {secretName: konnectivity-agent}}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: add-ons, namespace: kube-system}
spec:
  podSelector: {matchExpressions: [{key: k8s-app, operator: In, values: [konnectivity-agent, local-path-provisioner]}]}
  policyTypes: [Egress]
  egress: [{}]
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: local-path-provisioner, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: local-path-provisioner}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: local-path-provisioner, namespace: kube-system}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: local-path-config, namespace: kube-system}
data:
  # Each node has its own /var.
  config.json: '{"nodePathMap": [{"node": "DEFAULT_PATH_FOR_NON_LISTED_NODES", "paths": ["/var/lib/local-path"]}]}'
  setup: mkdir -p -m 777 "$VOL_DIR"
  teardown: rm -rf "$VOL_DIR"
  helperPod.yaml: '{apiVersion: v1, kind: Pod, metadata: {name: helper}, spec: {containers: [{name: helper, image: "busybox:1.35"}]}}'
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: local-path-provisioner, namespace: kube-system}
spec:
  selector: {matchLabels: {k8s-app: local-path-provisioner}}
  template:
    metadata: {labels: {k8s-app: local-path-provisioner}}
    spec:
      serviceAccountName: local-path-provisioner
      containers:
      - name: provisioner
        image: provider/add-ons:1
        command: [local-path-provisioner, start, --namespace=kube-system, --service-account-name=local-path-provisioner]
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local-path, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: rancher.io/local-path
volumeBindingMode: WaitForFirstConsumer
reclaimPolicy: Delete

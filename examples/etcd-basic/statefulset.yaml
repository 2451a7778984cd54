# drill: --incident crash,evict
# new: --shell busybox:1.35
# images: etcd-basic
# etcd as most charts run it: an image without a shell, settings in flags, all members named, and TLS with client certificates.
apiVersion: v1
kind: Secret
metadata:
  name: etcd-tls
# A TEST KEY that everybody knows. Replace it, for example with one from cert-manager.
stringData:
  tls.crt: |
    -----BEGIN CERTIFICATE-----
    MIIBpjCCAUugAwIBAgIUfKdeVhgcwks2Iffo3pHWZMEVoOgwCgYIKoZIzj0EAwIw
    FDESMBAGA1UEAwwJdGVzdC1vbmx5MCAXDTI2MTIyNjIxNDQ1MVoYDzIwNzYwNDA3
    MjE0NDUxWjAUMRIwEAYDVQQDDAl0ZXN0LW9ubHkwWTATBgcqhkjOPQIBBggqhkjO
    PQMBBwNCAAQDAWtbCHt+vEbY9qs2/ViqyijvEy63WTdMwtJXKwiYIQAV+u15h/Up
    fz/v7AdL9P1//b7LM+2IrXNudBcaJYF+o3kwdzAdBgNVHQ4EFgQUJOywDMdG5+fa
    jd4jDYVoo5nzEtcwHwYDVR0jBBgwFoAUJOywDMdG5+fajd4jDYVoo5nzEtcwDwYD
    VR0TAQH/BAUwAwEB/zAkBgNVHREEHTAbggYqLmV0Y2SCC2V0Y2QtY2xpZW50hwR/
    AAABMAoGCCqGSM49BAMCA0kAMEYCIQDKZOI8zl/9JuAm5LX6IIh84AcZ4yEoBApP
    ZoCk2M+rCgIhAJHy42WV/OooSfsf2W2i4N9AUCOBdKjw8u+RlmYcfDSG
    -----END CERTIFICATE-----
  tls.key: |
    -----BEGIN PRIVATE KEY-----
    MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgZDfa8eDp22SsrR9u
    miWe32v9062xF/SFZ39yK1PrqoShRANCAAQDAWtbCHt+vEbY9qs2/ViqyijvEy63
    WTdMwtJXKwiYIQAV+u15h/Upfz/v7AdL9P1//b7LM+2IrXNudBcaJYF+
    -----END PRIVATE KEY-----
---
apiVersion: v1
kind: Service
metadata:
  name: etcd
spec:
  clusterIP: None
  # Members find each other by DNS name before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: etcd
  ports:
  - name: peer
    port: 2380
---
apiVersion: v1
kind: Service
metadata:
  name: etcd-client
spec:
  selector:
    app: etcd
  ports:
  - name: client
    port: 2379
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
  labels:
    app: etcd
spec:
  serviceName: etcd
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app: etcd
  template:
    metadata:
      labels:
        app: etcd
    spec:
      securityContext:
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
      containers:
      - name: etcd
        image: quay.io/coreos/etcd:v3.4.23
        command:
        - /usr/local/bin/etcd
        - --name=$(POD_NAME)
        - --data-dir=/var/lib/etcd/data
        - --listen-peer-urls=http://0.0.0.0:2380
        - --initial-advertise-peer-urls=http://$(POD_NAME).etcd:2380
        - --initial-cluster=etcd-0=http://etcd-0.etcd:2380,etcd-1=http://etcd-1.etcd:2380,etcd-2=http://etcd-2.etcd:2380
        - --listen-client-urls=https://0.0.0.0:2379
        - --advertise-client-urls=https://$(POD_NAME).etcd:2379
        - --cert-file=/etc/etcd/tls/tls.crt
        - --key-file=/etc/etcd/tls/tls.key
        - --trusted-ca-file=/etc/etcd/tls/tls.crt
        - --client-cert-auth
        - --listen-metrics-urls=http://0.0.0.0:2381
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        ports:
        - name: client
          containerPort: 2379
        - name: peer
          containerPort: 2380
        - name: metrics
          containerPort: 2381
        readinessProbe:
          httpGet:
            path: /health
            port: metrics
          periodSeconds: 2
          timeoutSeconds: 5
        securityContext:
          readOnlyRootFilesystem: true
        resources:
          requests:
            memory: 128Mi
          limits:
            memory: 192Mi
        volumeMounts:
        - name: data
          mountPath: /var/lib/etcd
        - name: tls
          mountPath: /etc/etcd/tls
      volumes:
      - name: tls
        secret:
          secretName: etcd-tls
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 1Gi

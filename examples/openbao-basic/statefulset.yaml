# drill: --incident crash:primary,update
# images: openbao-basic
# Vault with Raft as the charts of Vault and OpenBao set it up: OnDelete, and ready only when unsealed.
# For tests only: the Deployment `unseal` stands in for auto-unseal or for you. It has the only key, and loses it when it restarts.
apiVersion: v1
kind: Secret
metadata:
  name: vault-token
stringData:
  token: only-for-tests
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: vault-config
data:
  server.hcl: |
    disable_mlock = true
    listener "tcp" {
      address = "[::]:8200"
      tls_disable = true
    }
    storage "raft" {
      path = "/data"
      performance_multiplier = 2
      retry_join { leader_api_addr = "http://vault-0.vault-internal:8200" }
      autopilot_update_interval = "1s"
      autopilot_reconcile_interval = "2s"
    }
  unseal.sh: |
    # call POD PATH BODY
    call() { wget -q -O - --header "X-Vault-Token: ${root:-}" --post-data "$3" "http://$1.vault-internal:8200/v1/$2"; }
    unseal() { call "$1" sys/unseal "{\"key\": \"$key\"}" > /dev/null; }
    trap exit TERM
    until keys=$(call vault-0 sys/init '{"secret_shares": 1, "secret_threshold": 1}'); do sleep 1; done
    key=$(echo "$keys" | sed 's/.*"keys":\["\([^"]*\)".*/\1/') root=$(echo "$keys" | sed 's/.*"root_token":"\([^"]*\)".*/\1/')
    until unseal vault-0 && call vault-0 sys/storage/raft/autopilot/configuration '{"server_stabilization_time": "1s"}'; do sleep 1; done
    until call vault-0 auth/token/create "{\"id\": \"$TOKEN\"}" > /dev/null; do sleep 1; done
    while sleep 2; do
      for pod in vault-0 vault-1 vault-2; do
        if timeout 2 wget -q -O - "http://$pod.vault-internal:8200/v1/sys/seal-status" | grep -q '"sealed":true'; then unseal $pod; fi
      done
    done
---
apiVersion: v1
kind: Service
metadata:
  name: vault-internal
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: vault
  ports:
  - name: http
    port: 8200
  - name: cluster
    port: 8201
---
apiVersion: v1
kind: Service
metadata:
  name: vault
spec:
  selector:
    app: vault
  ports:
  - name: http
    port: 8200
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: vault
  labels:
    app: vault
spec:
  serviceName: vault-internal
  replicas: 3
  podManagementPolicy: Parallel
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels:
      app: vault
  template:
    metadata:
      labels:
        app: vault
    spec:
      terminationGracePeriodSeconds: 10
      securityContext:
        runAsUser: 100
        fsGroup: 1000
      containers:
      - name: vault
        image: hashicorp/vault:2.0
        command: [vault, server, -config=/etc/vault/server.hcl]
        env:
        - name: VAULT_RAFT_NODE_ID
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        - name: VAULT_ADDR
          value: http://127.0.0.1:8200
        - name: VAULT_API_ADDR
          value: http://$(VAULT_RAFT_NODE_ID).vault-internal:8200
        - name: VAULT_CLUSTER_ADDR
          value: https://$(VAULT_RAFT_NODE_ID).vault-internal:8201
        # The drill needs a token. For the policy it is optional.
        - name: VAULT_TOKEN
          valueFrom:
            secretKeyRef: {name: vault-token, key: token}
        ports:
        - name: http
          containerPort: 8200
        - name: cluster
          containerPort: 8201
        readinessProbe:
          httpGet:
            path: /v1/sys/health?standbyok=true
            port: http
          periodSeconds: 2
          timeoutSeconds: 5
        resources:
          requests:
            cpu: 250m
            memory: 256Mi
        volumeMounts:
        - name: data
          mountPath: /data
        - name: config
          mountPath: /etc/vault
      volumes:
      - name: config
        configMap:
          name: vault-config
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 100Mi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: unseal
spec:
  selector:
    matchLabels:
      app: unseal
  template:
    metadata:
      labels:
        app: unseal
    spec:
      containers:
      - name: unseal
        image: busybox:1.35
        command: [sh, /etc/vault/unseal.sh]
        env:
        - name: TOKEN
          valueFrom:
            secretKeyRef: {name: vault-token, key: token}
        volumeMounts:
        - name: config
          mountPath: /etc/vault
      volumes:
      - name: config
        configMap:
          name: vault-config

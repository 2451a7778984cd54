# Watches guarded pods, runs their hooks and keeps the ledgers. Of the two replicas, only the holder of the Lease acts.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: guardian-controller
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: guardian-controller
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: guardian-controller
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: guardian-controller
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: guardian-controller
  template:
    metadata:
      labels:
        app.kubernetes.io/name: guardian-controller
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
        prometheus.io/path: /metrics
    spec:
      serviceAccountName: guardian-controller
      priorityClassName: system-cluster-critical
      nodeSelector:
        kubernetes.io/os: linux
      # After a node was lost, its pods are replaced elsewhere 30 s later, not five minutes.
      tolerations:
      - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        # Of the pods of one version: otherwise the new ones avoid those that they replace, and may meet on one node.
        matchLabelKeys: [pod-template-hash]
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: guardian-controller
      containers:
      - name: controller
        image: stateful-guardian:0.5.0
        args: [controller]
        env:
        - name: GUARDIAN_INSTALLATION
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: GUARDIAN_IDENTITY
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        ports:
        - name: probe
          containerPort: 8080
        # On a busy node, an answer can take seconds, and a restart would only make that worse.
        livenessProbe:
          httpGet:
            path: /healthz
            port: probe
          timeoutSeconds: 10
          failureThreshold: 6
        readinessProbe:
          httpGet:
            path: /readyz
            port: probe
          periodSeconds: 1
          timeoutSeconds: 10
        resources:
          requests:
            cpu: 100m
            memory: 32Mi
          limits:
            memory: 256Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: notifications
          mountPath: /notifications
          readOnly: true
      volumes:
      # Notifications are on as soon as this Secret exists.
      - name: notifications
        secret:
          secretName: notify
          optional: true

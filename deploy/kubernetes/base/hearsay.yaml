# Three agents. They need the "hearsay" image (../../Dockerfile) and a secret with the cluster key: see ../../README.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: hearsay
  labels: { app.kubernetes.io/name: hearsay }
data:
  hearsay.yaml: |
    bind: 0.0.0.0:7946
    # The control API is reachable only inside the pod. Probes and Prometheus use the monitor port.
    http: 127.0.0.1:8500
    monitor: 0.0.0.0:8590
    # The headless service below, which resolves to every pod. The agent resolves it periodically.
    join: hearsay:7946
    keyFile: /etc/hearsay-key/key
    logFormat: json
---
apiVersion: v1
kind: Service
metadata:
  name: hearsay
  labels: { app.kubernetes.io/name: hearsay }
spec:
  clusterIP: None
  # Pods become ready only after joining, so they must be resolvable before they are ready.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: hearsay }
  ports:
    - { name: gossip-tcp, port: 7946, protocol: TCP }
    - { name: gossip-udp, port: 7946, protocol: UDP }
    - { name: monitor, port: 8590, protocol: TCP }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: hearsay
  labels: { app.kubernetes.io/name: hearsay }
spec:
  serviceName: hearsay
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: hearsay }
  template:
    metadata:
      labels: { app.kubernetes.io/name: hearsay }
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '8590'
    spec:
      # Otherwise Kubernetes injects HEARSAY_* variables for the service, which the agent reads as settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # On SIGTERM the agent hands over its data and leaves. Allow leaveTimeoutMs (default: 10 s) plus 20 s.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: hearsay
          image: hearsay
          args: [agent, --config, /etc/hearsay]
          env:
            - name: HEARSAY_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: HEARSAY_ADVERTISE
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
          ports:
            - { name: gossip-tcp, containerPort: 7946, protocol: TCP }
            - { name: gossip-udp, containerPort: 7946, protocol: UDP }
            - { name: monitor, containerPort: 8590, protocol: TCP }
          startupProbe:
            httpGet: { path: /v1/hearsay/health/live, port: monitor }
            periodSeconds: 1
            failureThreshold: 60
          readinessProbe:
            httpGet: { path: /v1/hearsay/health/ready, port: monitor }
            periodSeconds: 5
          # Checks only that the event loop responds. Unreachable peers are no reason to restart the pod.
          livenessProbe:
            httpGet: { path: /v1/hearsay/health/live, port: monitor }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/hearsay, readOnly: true }
            - { name: key, mountPath: /etc/hearsay-key, readOnly: true }
            # The agent saves its API token under /tmp, where "kubectl exec POD -- hearsay members" finds it.
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          configMap: { name: hearsay }
        - name: key
          secret: { secretName: hearsay-key }
        - name: tmp
          emptyDir: { medium: Memory, sizeLimit: 64Mi }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: hearsay
  labels: { app.kubernetes.io/name: hearsay }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: hearsay }

# First: kubectl create secret generic shop --from-literal=key=$(openssl rand -base64 32)
apiVersion: v1
kind: Service
metadata: { name: shop-gossip }
spec:
  clusterIP: None
  publishNotReadyAddresses: true # or new pods, and those without a quorum, cannot be found
  selector: { app: shop }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: shop }
spec:
  replicas: 3
  strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  selector: { matchLabels: { app: shop } }
  template:
    metadata:
      labels: { app: shop }
      annotations: { prometheus.io/scrape: 'true', prometheus.io/port: '3000' }
    spec:
      serviceAccountName: shop
      terminationGracePeriodSeconds: 30
      tolerations: # replace the pods of a dead node after one minute, instead of five
        - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 60 }
      topologySpreadConstraints: # so that the loss of one machine leaves a quorum
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: shop } }
      containers:
        - name: shop
          image: shop
          resources: { requests: { cpu: 250m, memory: 256Mi } } # no CPU limit: a throttled node looks failed
          env:
            - { name: HEARSAY_BIND, value: '0.0.0.0:7946' }
            - { name: HEARSAY_JOIN, value: shop-gossip }
            - { name: HEARSAY_ZONE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: HEARSAY_KEY, valueFrom: { secretKeyRef: { name: shop, key: key } } }
            - { name: HEARSAY_WITNESS, value: 'kubernetes:shop' }
            - { name: SHUTDOWN_DELAY_MS, value: '5000' }
          startupProbe: { httpGet: { path: /livez, port: 3000 }, periodSeconds: 1, failureThreshold: 90 }
          livenessProbe: { httpGet: { path: /livez, port: 3000 } }
          readinessProbe: { httpGet: { path: /readyz, port: 3000 } }
---
apiVersion: v1
kind: Service
metadata: { name: shop }
spec:
  selector: { app: shop }
  ports: [{ port: 80, targetPort: 3000 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: shop }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: shop } }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: shop }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: shop-witness }
rules:
  - { apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [shop], verbs: [get, create, update] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: shop-witness }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: shop-witness }
subjects: [{ kind: ServiceAccount, name: shop }]

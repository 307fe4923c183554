apiVersion: v1
kind: ServiceAccount
metadata:
  name: hearsay
  labels: { app.kubernetes.io/name: hearsay }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: hearsay
  labels: { app.kubernetes.io/name: hearsay }
rules:
  - { apiGroups: [''], resources: [services], verbs: [list, watch] }
  - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch] }
  # Only an importer needs these two.
  - { apiGroups: [''], resources: [services], verbs: [create, patch, delete] }
  - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [create, patch, delete] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: hearsay
  labels: { app.kubernetes.io/name: hearsay }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: hearsay }
subjects:
  - { kind: ServiceAccount, name: hearsay } # kustomize adds the namespace

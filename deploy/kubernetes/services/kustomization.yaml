# Exports and imports Services, and serves HTTP and DNS to the cluster. Needs the secret "hearsay-token".
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [rbac.yaml, service.yaml]
patches:
  - patch: |
      apiVersion: v1
      kind: ConfigMap
      metadata: { name: hearsay }
      data:
        services.yaml: |
          kubernetes: { export: true, import: true }
          http: 0.0.0.0:8500
          tokenFile: /etc/hearsay-token/token
          dns: 0.0.0.0:8600
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: { name: hearsay }
      spec:
        template:
          spec:
            serviceAccountName: hearsay
            automountServiceAccountToken: true
            containers:
              - name: hearsay
                # The Kubernetes client and the copies of all Services and EndpointSlices need more than the base.
                resources: { requests: { memory: 256Mi } }
                volumeMounts: [{ name: token, mountPath: /etc/hearsay-token, readOnly: true }]
            volumes: [{ name: token, secret: { secretName: hearsay-token } }]

# Makes every agent a gateway to other datacenters. Needs the secret "hearsay-wan-key". Set "datacenter" and "wanJoin".
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [service.yaml]
patches:
  - patch: |
      apiVersion: v1
      kind: ConfigMap
      metadata: { name: hearsay }
      data:
        wan.yaml: |
          datacenter: dc1
          # The addresses of the Service "hearsay-wan" in the other clusters.
          wanJoin: [hearsay-wan.dc2.example.com:8302]
          wanBind: 0.0.0.0:8302
          wanKeyFile: /etc/hearsay-wan-key/key
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: { name: hearsay }
      spec:
        template:
          spec:
            containers:
              - name: hearsay
                env:
                  - name: HEARSAY_WAN_ADVERTISE
                    valueFrom: { fieldRef: { fieldPath: status.podIP } }
                volumeMounts: [{ name: wan-key, mountPath: /etc/hearsay-wan-key, readOnly: true }]
            volumes: [{ name: wan-key, secret: { secretName: hearsay-wan-key } }]

# The Consul-compatible HTTP API, which needs a token, and DNS, which any pod can use.
apiVersion: v1
kind: Service
metadata:
  name: hearsay-api
  labels: { app.kubernetes.io/name: hearsay }
spec:
  selector: { app.kubernetes.io/name: hearsay }
  # The indexes of blocking queries are specific to an agent.
  sessionAffinity: ClientIP
  ports:
    - { name: http, port: 8500, protocol: TCP }
    - { name: dns-tcp, port: 53, targetPort: 8600, protocol: TCP }
    - { name: dns-udp, port: 53, targetPort: 8600, protocol: UDP }

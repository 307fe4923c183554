# A stable address at which other datacenters join. After that, gateways reach each other at their pod addresses.
apiVersion: v1
kind: Service
metadata:
  name: hearsay-wan
  labels: { app.kubernetes.io/name: hearsay }
spec:
  # Add your provider's annotation for an internal load balancer.
  type: LoadBalancer
  loadBalancerSourceRanges: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  selector: { app.kubernetes.io/name: hearsay }
  ports:
    - { name: wan, port: 8302, protocol: TCP }

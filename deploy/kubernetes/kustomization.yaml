# kubectl apply --kustomize deploy/kubernetes. See ../README.md for the image and the secrets.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: hearsay
resources: [base]
components:
  - services
  # - gateway
images:
  - { name: hearsay, newName: hearsay, newTag: latest }

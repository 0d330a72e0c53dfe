# The sqlite component requires exactly one replica.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../../before]
replicas: [{name: shop, count: 1}]

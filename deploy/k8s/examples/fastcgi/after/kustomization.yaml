# oncegate accepts HTTP from the ingress and uses FastCGI to reach PHP-FPM. Remove the
# FastCGI annotation from the Ingress.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../before

components: [../../../sidecar]
patches:
- patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: api}
    spec: {template: {metadata: {annotations: {oncegate/pod: whole-site}}}}
- patch: |
    apiVersion: v1
    kind: Service
    metadata: {name: api}
    spec:
      selector: {oncegate: sidecar}
      ports: [{port: 9000, targetPort: 9179}]
configMapGenerator: [{name: oncegate, files: [oncegate.yaml]}]
images: [{name: oncegate, newName: registry.example/oncegate, newTag: 0.1.0}]

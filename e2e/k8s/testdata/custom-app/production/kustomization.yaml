resources: [../shop]
namespace: web
components: [../oncegate/deploy/k8s/sidecar, whole-site/pods, whole-site/service, whole-site/policy]
configMapGenerator: [{name: oncegate, files: [oncegate.yaml]}]
images: [{name: oncegate, newName: registry.example/oncegate, newTag: 0.1.0}]

resources: [resources.yaml]
components: [../../../../deploy/k8s/sidecar, ../../../../deploy/k8s/journal]
configMapGenerator: [{name: oncegate, literals: [oncegate.yaml=version]}]

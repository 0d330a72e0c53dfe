resources: [../oncegate/deploy/k8s/migrate]
images: [{name: oncegate, newName: registry.example/oncegate, newTag: 1.0.0}]

resources: [../oncegate/deploy/k8s/migrate]
images: [{name: oncegate, newName: registry.example/oncegate, newTag: 0.1.0}]

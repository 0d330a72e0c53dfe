resources: [../oncegate/deploy/k8s/examples/laravel/before]
replicas: [{name: shop, count: 2}]
patches:
- patch: |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: shop}
    spec:
      template:
        spec:
          hostAliases: [{ip: 10.0.2.15, hostnames: [shop.example]}]
          containers:
          - name: nginx
            image: registry.example/shop:42
            command: [nginx, -e, stderr]
            readinessProbe: {periodSeconds: 2, timeoutSeconds: 10}

# An app that differs from the examples. It has another name and namespace, several Service
# ports, a metrics exporter, a worker, volumes, an init container and host aliases.
resources: [web.yaml, worker.yaml]
configMapGenerator: [{name: nginx, namespace: web, literals: [nginx.conf=events]}]

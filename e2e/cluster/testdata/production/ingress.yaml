- op: add
  path: /spec/rules/0/http/paths/0
  value: {path: /inbox/webhook, pathType: Prefix, backend: {service: {name: shop-webhooks, port: {name: http}}}}

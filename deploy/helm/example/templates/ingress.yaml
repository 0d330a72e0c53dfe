apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: shop
spec:
  rules:
  - host: {{ .Values.host }}
    http:
      paths:
      {{- if and .Values.oncegate.enabled .Values.oncegate.routeWebhooks }}
      - {path: /stripe/webhook, pathType: Prefix, backend: {service: {name: shop-webhooks, port: {name: http}}}}
      {{- end }}
      - {path: /, pathType: Prefix, backend: {service: {name: shop, port: {name: http}}}}

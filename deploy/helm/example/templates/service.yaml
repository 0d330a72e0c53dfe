apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector: {app: shop}
  ports:
  - {name: http, port: 80, targetPort: http}
{{- if .Values.oncegate.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: shop-webhooks
spec:
  selector: {app: shop, oncegate: sidecar}
  ports:
  - {name: http, port: 80, targetPort: 9179}
{{- end }}

apiVersion: v1
kind: Service
metadata:
  name: shop-webhooks
spec:
  selector: {}     # set by kustomization.yaml
  ports: [{name: http, port: 80, targetPort: 9179}]

# A queue worker for the chart of "helm create", without oncegate.
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker}
spec:
  selector: {matchLabels: {app: worker}}
  template:
    metadata:
      labels:
        app: worker
    spec:
      terminationGracePeriodSeconds: 80
      securityContext: {{ toJson .Values.podSecurityContext }}
      hostAliases: [{ip: 10.0.2.15, hostnames: [shop.example]}]
      containers:
        - name: worker
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
          securityContext: {{ toJson .Values.securityContext }}
          workingDir: /app
          envFrom: [{secretRef: {name: shop}}]
          command: [php, artisan, "queue:work", --tries=3]

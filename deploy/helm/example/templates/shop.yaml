apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
spec:
  selector:
    matchLabels: {app: {{ .Release.Name }}}
  template:
    metadata:
      labels:
        app: {{ .Release.Name }}
        {{ include "oncegate.labels" . }}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 33, seccompProfile: {type: RuntimeDefault}}
      initContainers: {{- include "oncegate.container" . | nindent 6 }}
      containers:
      - name: shop
        image: {{ .Values.image }}
        ports: [{name: http, containerPort: 8080}]
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumes: {{- include "oncegate.volumes" . | nindent 6 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
spec:
  selector:
    app: {{ .Release.Name }}
    {{ include "oncegate.selector" . }}
  ports:
  - port: 80
    targetPort: {{ include "oncegate.port" . }}
---
{{ include "oncegate.configMap" . }}

apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
spec:
  replicas: 2
  selector:
    matchLabels: {app: {{ .Release.Name }}}
  template:
    metadata:
      labels:
        app: {{ .Release.Name }}
        {{ include "oncegate.labels" . }}
      annotations:
        {{ include "oncegate.annotations" . }}
        {{ include "oncegate.wholeSite" . }}
    spec:
      terminationGracePeriodSeconds: 60
      securityContext: {runAsNonRoot: true, runAsUser: 33, seccompProfile: {type: RuntimeDefault}}
      initContainers: {{- include "oncegate.container" . | nindent 6 }}
      containers:
      - name: shop
        image: {{ .Values.image }}
        ports: [{name: http, containerPort: 8080}]
        env: {{- include "oncegate.appEnv" . | nindent 8 }}
        volumeMounts: {{- include "oncegate.appMounts" . | nindent 8 }}
        readinessProbe:
          httpGet: {path: /up, port: http}
        # Requests keep arriving for a few seconds after the pod starts terminating.
        lifecycle:
          preStop: {exec: {command: [sleep, "5"]}}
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
  - name: http
    port: 80
    targetPort: {{ include "oncegate.port" . | default "http" }}
---
{{- if .Values.gateway }}
{{- $rule := printf "{backendRefs: [{name: %s, port: 80}]}" .Release.Name }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ .Release.Name }}
spec:
  parentRefs: [{name: {{ .Values.gateway }}}]
  hostnames: [shop.example]
  rules: {{- include "oncegate.rule" (list . $rule) | nindent 2 }}
  - {{ $rule }}
{{- else }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ .Release.Name }}
spec:
  rules:
  - host: shop.example
    http:
      paths: {{- include "oncegate.paths" . | nindent 6 }}
      - {path: /, pathType: Prefix, backend: {service: {name: {{ .Release.Name }}, port: {name: http}}}}
{{- end }}
---
{{ include "oncegate.service" (list . (print "app: " .Release.Name)) }}
---
{{ include "oncegate.migration" . }}

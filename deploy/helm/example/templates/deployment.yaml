apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 2
  selector:
    matchLabels: {app: shop}
  template:
    # If your chart already has one of these fields, add the include to it. Do not write the
    # field twice, because Helm then silently drops the first.
    metadata:
      labels:
        app: shop
        {{- include "oncegate.labels" . | nindent 8 }}
      annotations:
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- include "oncegate.annotations" . | nindent 8 }}
    spec:
      {{- with .Values.terminationGracePeriodSeconds }}
      terminationGracePeriodSeconds: {{ . }}
      {{- end }}
      initContainers:
        {{- with .Values.initContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- include "oncegate.initContainers" . | nindent 8 }}
      volumes:
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- include "oncegate.volumes" . | nindent 8 }}
      containers:
      - name: app
        image: registry.example/shop:42
        ports:
        - {name: http, containerPort: 8080}
        lifecycle:
          preStop: {exec: {command: [sleep, "15"]}}
        securityContext:
          runAsNonRoot: true
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
          seccompProfile: {type: RuntimeDefault}
        {{- if and .Values.oncegate.enabled .Values.oncegate.agent }}
        # Load the agent only in the container that runs PHP, because the volume contains its key.
        env:
        - {name: PHP_INI_SCAN_DIR, value: ":/oncegate/ini"}
        volumeMounts:
        - {name: oncegate-agent, mountPath: /oncegate, readOnly: true}
        {{- end }}

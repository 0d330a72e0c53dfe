{{/* An item of initContainers. */}}
{{- define "oncegate.container" -}}
{{- $container := first (include "oncegate.patch" . | fromYaml).spec.template.spec.initContainers -}}
{{- $_ := set $container "image" (required "oncegate.image must name the image in your registry" .Values.oncegate.image) -}}
{{- range $container.env }}{{ with .valueFrom }}{{ $_ := set .secretKeyRef "name" (include "oncegate.secretName" $) }}{{ end }}{{ end -}}
{{- /* So that a change of the configuration is a rollout, which a wrong one stops. */ -}}
{{- $sum := dict "name" "CONFIG_SHA256" "value" (include "oncegate.configMap" . | sha256sum) -}}
{{- $_ := set $container "env" (append $container.env $sum) -}}
{{- with .Values.oncegate.resources }}{{ $_ := set $container "resources" . }}{{ end -}}
{{- list $container | toYaml -}}
{{- end }}

{{/* Items of volumes. */}}
{{- define "oncegate.volumes" -}}
{{- $volumes := (include "oncegate.patch" . | fromYaml).spec.template.spec.volumes -}}
{{- range $volumes -}}
{{- with .configMap }}{{ $_ := set . "name" (include "oncegate.configMapName" $) }}{{ end -}}
{{- with .secret }}{{ $_ := set . "secretName" (include "oncegate.secretName" $) }}{{ end -}}
{{- end -}}
{{- toYaml $volumes -}}
{{- end }}

{{/* A label of the pods, by which the Service and the NetworkPolicy find them. */}}
{{- define "oncegate.labels" }}oncegate: sidecar{{ end }}

{{/* A part of the Service's selector: oncegate's port is in no other pod. */}}
{{- define "oncegate.selector" }}{{ if eq (include "oncegate.port" .) "9179" }}{{ include "oncegate.labels" . }}{{ end }}{{ end }}

{{/* The targetPort of the app's Service. */}}
{{- define "oncegate.port" }}{{ .Values.oncegate.targetPort | default 9179 }}{{ end }}

{{/* A manifest of its own. */}}
{{- define "oncegate.configMap" -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "oncegate.configMapName" . }}
data:
  oncegate.yaml: {{ required "oncegate.config must hold the text of oncegate.yaml" .Values.oncegate.config | quote }}
{{- end }}

{{- define "oncegate.configMapName" }}{{ .Release.Name }}-oncegate{{ end }}
{{- define "oncegate.secretName" }}{{ .Values.oncegate.secret | default "oncegate" }}{{ end }}

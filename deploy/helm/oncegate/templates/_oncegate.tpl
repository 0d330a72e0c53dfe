{{/* The sidecar. Include it under the pod's initContainers. */}}
{{- define "oncegate.container" -}}
{{- $container := first (include "oncegate.patch" . | fromYaml).spec.template.spec.initContainers -}}
{{- $_ := set $container "image" (required "oncegate.image must name the image in your registry" .Values.oncegate.image) -}}
{{- range $container.env }}{{ with .valueFrom }}{{ $_ := set .secretKeyRef "name" (include "oncegate.secretName" $) }}{{ end }}{{ end -}}
{{- /* The checksum makes a configuration change trigger a rollout. */ -}}
{{- $sum := dict "name" "CONFIG_SHA256" "value" (include "oncegate.configMap" . | sha256sum) -}}
{{- $_ := set $container "env" (append $container.env $sum) -}}
{{- with .Values.oncegate.resources }}{{ $_ := set $container "resources" . }}{{ end -}}
{{- list $container | toYaml -}}
{{- end }}

{{/* The sidecar's volumes. Include them under the pod's volumes. */}}
{{- define "oncegate.volumes" -}}
{{- $volumes := (include "oncegate.patch" . | fromYaml).spec.template.spec.volumes -}}
{{- range $volumes -}}
{{- with .configMap }}{{ $_ := set . "name" (include "oncegate.configMapName" $) }}{{ end -}}
{{- with .secret }}{{ $_ := set . "secretName" (include "oncegate.secretName" $) }}{{ end -}}
{{- end -}}
{{- toYaml $volumes -}}
{{- end }}

{{/* The pod label that the Service and the NetworkPolicy select. */}}
{{- define "oncegate.labels" }}oncegate: sidecar{{ end }}

{{/* Include this in the Service's selector, so that it skips pods without the sidecar. */}}
{{- define "oncegate.selector" }}{{ if eq (include "oncegate.port" .) "9179" }}{{ include "oncegate.labels" . }}{{ end }}{{ end }}

{{/* The targetPort of the app's Service. */}}
{{- define "oncegate.port" }}{{ .Values.oncegate.targetPort | default 9179 }}{{ end }}

{{/* The ConfigMap that contains oncegate.yaml. Include it as a separate manifest. */}}
{{- define "oncegate.configMap" -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "oncegate.configMapName" . }}
data:
  oncegate.yaml: {{ required "oncegate.config must contain the text of oncegate.yaml" .Values.oncegate.config | quote }}
{{- end }}

{{- define "oncegate.configMapName" }}{{ .Release.Name }}-oncegate{{ end }}
{{- define "oncegate.secretName" }}{{ .Values.oncegate.secret | default "oncegate" }}{{ end }}

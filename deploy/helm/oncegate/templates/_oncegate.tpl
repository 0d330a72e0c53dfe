{{/* The sidecar. Include it under the pod's initContainers. */}}
{{- define "oncegate.container" -}}
{{- $container := first (include "oncegate.patch" . | fromYaml).spec.template.spec.initContainers -}}
{{- $_ := set $container "image" (required "oncegate.image must name the image in your registry" .Values.oncegate.image) -}}
{{- range $container.env }}{{ with (.valueFrom).secretKeyRef }}{{ $_ := set . "name" (include "oncegate.secretName" $) }}{{ end }}{{ end -}}
{{- with .Values.oncegate.resources }}{{ $_ := set $container "resources" . }}{{ end -}}
{{- $containers := list $container -}}
{{- if .Values.oncegate.agent -}}
{{- $added := (include "oncegate.agentPatch" . | fromYaml).spec.template.spec.initContainers -}}
{{- range list "env" "volumeMounts" }}{{ $_ := set $container . (concat (get $container .) (get (last $added) .)) }}{{ end -}}
{{- $containers = list (set (first $added) "image" $container.image) $container -}}
{{- end -}}
{{- range $extra := .Values.oncegate.env -}}
{{- $others := list -}}
{{- range $container.env }}{{ if ne .name $extra.name }}{{ $others = append $others . }}{{ end }}{{ end -}}
{{- $_ := set $container "env" (append $others $extra) -}}
{{- end -}}
{{- toYaml $containers -}}
{{- end }}

{{/* Loads the PHP agent if oncegate.agent is set. Include it under the env of the app's PHP container. */}}
{{- define "oncegate.appEnv" -}}
{{- if .Values.oncegate.agent -}}
- {name: PHP_INI_SCAN_DIR, value: {{ printf "%s:/oncegate/ini" (.Values.oncegate.phpIniScanDir | default "") | quote }}}
{{- end -}}
{{- end }}

{{/* Mounts the PHP agent if oncegate.agent is set. Include it under the volumeMounts of the app's PHP container. */}}
{{- define "oncegate.appMounts" -}}
{{- if .Values.oncegate.agent -}}
- {name: oncegate-agent, mountPath: /oncegate, readOnly: true}
{{- end -}}
{{- end }}

{{/* The sidecar's volumes. Include them under the pod's volumes. */}}
{{- define "oncegate.volumes" -}}
{{- $volumes := (include "oncegate.patch" . | fromYaml).spec.template.spec.volumes -}}
{{- range $volumes -}}
{{- if .configMap -}}
{{- $file := dict "path" "oncegate.yaml" "fieldRef" (dict "fieldPath" "metadata.annotations['oncegate/config']") -}}
{{- $_ := set (unset . "configMap") "downwardAPI" (dict "items" (list $file)) -}}
{{- end -}}
{{- with .secret }}{{ $_ := set . "secretName" (include "oncegate.secretName" $) }}{{ end -}}
{{- end -}}
{{- if .Values.oncegate.agent -}}
{{- $volumes = concat $volumes (include "oncegate.agentPatch" . | fromYaml).spec.template.spec.volumes -}}
{{- end -}}
{{- toYaml $volumes -}}
{{- end }}

{{/* The pod label that the Service and the NetworkPolicy select. */}}
{{- define "oncegate.labels" }}oncegate: sidecar{{ end }}

{{/* The traffic that passes through the sidecar: none, webhooks or all. */}}
{{- define "oncegate.traffic" -}}
{{- $traffic := .Values.oncegate.traffic | default "webhooks" -}}
{{- if not (has $traffic (list "none" "webhooks" "all")) }}{{ fail "oncegate.traffic must be none, webhooks or all" }}{{ end -}}
{{- $traffic -}}
{{- end }}

{{/*
The Service for webhooks. Include it as a separate manifest. Its argument is a list of the
chart's context and the YAML of the selector of the app's Service.
*/}}
{{- define "oncegate.service" -}}
apiVersion: v1
kind: Service
metadata: {name: {{ include "oncegate.serviceName" (first .) }}}
spec:
  selector: {{ set (fromYaml (last .)) "oncegate" "sidecar" | toJson }}
  ports: [{name: http, port: 80, targetPort: 9179}]
{{- end }}

{{- define "oncegate.serviceName" }}{{ trunc 54 .Release.Name }}-webhooks{{ end }}

{{/*
The URLs of the routes, pages and queues, as a JSON list of HTTPRoute matches. A path is a prefix,
which also catches a trailing slash. A handler that shares its path with pages needs its query.
*/}}
{{- define "oncegate.matches" -}}
{{- $config := fromYaml .Values.oncegate.config -}}
{{- with $config.Error }}{{ fail (print "oncegate.config: " .) }}{{ end -}}
{{- $entries := list -}}
{{- range $config.routes }}{{ $entries = append $entries . }}{{ end -}}
{{- range $config.pages }}{{ $entries = append $entries . }}{{ end -}}
{{- /* The sidecar rejects public requests for a queue's handler. The home page must not depend on it. */ -}}
{{- range $config.queues }}{{ if not (regexMatch "^/?(index\\.php)?(\\?|$)" (.path | default "")) }}{{ $entries = append $entries . }}{{ end }}{{ end -}}
{{- $matches := list -}}
{{- range $entries -}}
{{- $url := .path | default .path_prefix | required "each route and page in oncegate.config needs a path, unless oncegate.traffic is all or none" | urlParse -}}
{{- if and .path_prefix (or (eq $url.path "/") (not (hasSuffix "/" $url.path))) -}}
{{- fail "each path_prefix must be a folder that ends with a slash, such as /webhook/; change it, or set oncegate.traffic to all" -}}
{{- end -}}
{{- $match := dict "path" (dict "type" "PathPrefix" "value" $url.path) -}}
{{- $isRoot := has $url.path (list "/" "/index.php") -}}
{{- $isIndex := regexMatch "/(index\\.php)?$" $url.path -}}
{{- $hasQuery := or $url.query (contains "\"query\":" (toJson .match)) -}}
{{- if or $isRoot (and $isIndex $hasQuery) -}}
{{- if .match }}{{ fail "write the query in the route's path, as in path: /?wc-api=NAME, or set oncegate.traffic to all" }}{{ end -}}
{{- $params := list -}}
{{- range compact (splitList "&" $url.query) -}}
{{- $field := splitn "=" 2 . -}}
{{- if ne $field._1 "*" -}}
{{- $params = append $params (dict "name" $field._0 "value" (urlParse (print "#" $field._1)).fragment) -}}
{{- end -}}
{{- end -}}
{{- $match = dict "path" (dict "type" "Exact" "value" $url.path) "queryParams" $params -}}
{{- end -}}
{{- $matches = append $matches $match -}}
{{- end -}}
{{- $matches | uniq | toJson -}}
{{- end }}

{{/*
An Ingress path for each route, page and queue. Include them before the prefix that sends those
paths to the app now. They are prefixes too, because Traefik ranks a short Exact path below the root.
*/}}
{{- define "oncegate.paths" -}}
{{- if eq (include "oncegate.traffic" .) "webhooks" -}}
{{- $backend := dict "service" (dict "name" (include "oncegate.serviceName" .) "port" (dict "name" "http")) -}}
{{- $paths := list -}}
{{- range include "oncegate.matches" . | fromJsonArray -}}
{{- if eq .path.type "Exact" -}}
{{- fail (printf "an Ingress cannot tell a webhook at %s from the site's pages; give it its own path, use an HTTPRoute, or set oncegate.traffic to all" .path.value) -}}
{{- end -}}
{{- /* ingress-nginx rejects other characters, such as a dot, in a Prefix. */ -}}
{{- $type := ternary "ImplementationSpecific" "Prefix" (regexMatch "[^\\w/-]" .path.value) -}}
{{- $paths = append $paths (print "- " (toJson (dict "path" .path.value "pathType" $type "backend" $backend))) -}}
{{- end -}}
{{- join "\n" $paths -}}
{{- end -}}
{{- end }}

{{/*
An HTTPRoute rule for the routes, pages and queues. Its argument is a list of the chart's context
and the rule that sends those paths to the app now, whose filters and timeouts it copies.
*/}}
{{- define "oncegate.rule" -}}
{{- $context := first . -}}
{{- if eq (include "oncegate.traffic" $context) "webhooks" -}}
{{- with include "oncegate.matches" $context | fromJsonArray -}}
{{- $rule := omit (fromYaml (last $)) "name" -}}
{{- with $rule.Error }}{{ fail (print "the rule given to oncegate.rule: " .) }}{{ end -}}
{{- range $rule.matches -}}
{{- if or (omit . "path") (ne (dig "path" "type" "PathPrefix" .) "PathPrefix") -}}
{{- fail "oncegate.rule copies only a rule that matches path prefixes alone; use oncegate inject, which keeps other conditions" -}}
{{- end -}}
{{- end -}}
{{- range $rule.filters -}}
{{- if (.urlRewrite).path }}{{ fail "oncegate.rule cannot copy a rule that rewrites the path; write the rule for the webhooks yourself" }}{{ end -}}
{{- end -}}
{{- $_ := set $rule "matches" . -}}
{{- $_ := set $rule "backendRefs" (list (dict "name" (include "oncegate.serviceName" $context) "port" 80)) -}}
- {{ toJson $rule }}
{{- end -}}
{{- end -}}
{{- end }}

{{/* With "traffic: all", the label to add to the selector of the app's Service, and its targetPort. */}}
{{- define "oncegate.selector" }}{{ if include "oncegate.port" . }}{{ include "oncegate.labels" . }}{{ end }}{{ end }}
{{- define "oncegate.port" }}{{ if eq (include "oncegate.traffic" .) "all" }}9179{{ end }}{{ end }}

{{/* With "traffic: all", the pod annotation that makes a wrong upstream stop the rollout. */}}
{{- define "oncegate.wholeSite" }}{{ if include "oncegate.port" . }}oncegate/pod: whole-site{{ end }}{{ end }}

{{/*
The pod annotation that contains oncegate.yaml. A ConfigMap would not be safe: Helm changes or
deletes it while old pods still need it.
*/}}
{{- define "oncegate.annotations" -}}
oncegate/config: {{ required "oncegate.config must contain the text of oncegate.yaml" .Values.oncegate.config | quote }}
{{- end }}

{{/* A hook that migrates the store if oncegate.migrationSecret is set. Include it as a separate manifest. */}}
{{- define "oncegate.migration" -}}
{{- with $secret := .Values.oncegate.migrationSecret -}}
{{- $job := include "oncegate.job" $ | fromYaml -}}
{{- $_ := set $job.metadata "name" (printf "%s-oncegate-migrate" (trunc 46 $.Release.Name)) -}}
{{- $_ := set $job.metadata "annotations" (dict "helm.sh/hook" "pre-install,pre-upgrade") -}}
{{- $container := first $job.spec.template.spec.containers -}}
{{- $_ := set $container "image" $.Values.oncegate.image -}}
{{- range $container.env }}{{ $_ := set .valueFrom.secretKeyRef "name" $secret }}{{ end -}}
{{- toYaml $job -}}
{{- end -}}
{{- end }}

{{- define "oncegate.secretName" }}{{ .Values.oncegate.secret | default "oncegate" }}{{ end }}

{{- define "nacos-core.name" -}}
{{- $name := default .Chart.Name .Values.nameOverride -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride -}}
{{- else if contains $name .Release.Name -}}
{{- .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 40 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{- define "nacos-core.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- /* A version as the value of a label. Flux appends +REVISION to versions. */ -}}
{{- define "nacos-core.label" -}}
{{- . | replace "+" "_" | trunc 63 | trimAll "-_." | quote -}}
{{- end -}}

{{- define "nacos-core.labels" -}}
{{ include "nacos-core.selector" . }}
app.kubernetes.io/version: {{ include "nacos-core.label" .Chart.AppVersion }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ include "nacos-core.label" (printf "%s-%s" .Chart.Name .Chart.Version) }}
{{- end -}}

{{- /* The given annotations, and one that keeps Linkerd from spreading the calls of a connection over pods. */ -}}
{{- define "nacos-core.annotations" -}}
{{- mergeOverwrite (dict "config.linkerd.io/opaque-ports" "9848,9849") (. | default dict) | toYaml -}}
{{- end -}}

{{- /* The protocol of port 8848. */ -}}
{{- define "nacos-core.protocol" -}}
{{- if not .Values.tls.secret -}}
http
{{- else if eq (toString .Values.settings.tls) "optional" -}}
tcp
{{- else -}}
https
{{- end -}}
{{- end -}}

{{- /* The defaults are here, because `helm upgrade --reuse-values` takes no new ones from values.yaml. */ -}}
{{- define "nacos-core.podSecurityContext" -}}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" -}}
{{- $_ := set $context "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- if not (or .Values.platformAssignsIds (.Capabilities.APIVersions.Has "security.openshift.io/v1")) -}}
{{- $context = merge $context (dict "runAsUser" 10001 "runAsGroup" 10001 "fsGroup" 10001) -}}
{{- end -}}
{{- range $name, $value := .Values.podSecurityContext -}}
{{- $context = ternary (omit $context $name) (set $context $name $value) (kindIs "invalid" $value) -}}
{{- end -}}
{{- toYaml $context -}}
{{- end -}}

{{- define "nacos-core.secret" -}}
{{- default (include "nacos-core.name" .) .Values.auth.existingSecret -}}
{{- end -}}

{{- /* Refuse a smaller size at which the remaining pods have no ready majority. Without a cluster, lookup finds nothing. */ -}}
{{- define "nacos-core.checkScale" -}}
{{- $name := include "nacos-core.name" . -}}
{{- $count := int .Values.replicaCount -}}
{{- $running := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) | int -}}
{{- if and (gt $count 0) (lt $count $running) -}}
{{- $unready := list -}}
{{- range until $count -}}
{{- $pod := printf "%s-%d" $name . -}}
{{- $isReady := false -}}
{{- range dig "status" "conditions" list (lookup "v1" "Pod" $.Release.Namespace $pod) -}}
{{- $isReady = or $isReady (and (eq .type "Ready") (eq .status "True")) -}}
{{- end -}}
{{- if not $isReady }}{{ $unready = append $unready $pod }}{{ end -}}
{{- end -}}
{{- if ge (mul 2 (len $unready)) $count -}}
{{- fail (printf "replicaCount=%d would stop all writes, because the remaining pods have no ready majority: repair %s first" $count (join ", " $unready)) -}}
{{- end -}}
{{- end -}}
{{- end -}}

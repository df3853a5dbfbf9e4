{{- if .Values.serviceMonitor.enabled }}
{{- $token := .Values.serviceMonitor.tokenSecret }}
{{- if and .Values.auth.enabled (not $token.name) }}
{{- fail "serviceMonitor needs serviceMonitor.tokenSecret.name: with authentication, only requests with an access token get the metrics (nacos-core token add)" }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "nacos-core.name" . | quote }}
  labels:
    {{- include "nacos-core.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels:
      {{- include "nacos-core.selector" . | nindent 6 }}
      app.kubernetes.io/component: members
  endpoints:
    - port: http
      path: /nacos/actuator/prometheus
      interval: {{ .Values.serviceMonitor.interval | quote }}
      # The alert rules select jobs that begin with nacos-core.
      relabelings:
        - { action: replace, targetLabel: job, replacement: nacos-core/{{ .Release.Namespace }}/{{ .Release.Name }} }
      {{- if .Values.tls.secret }}
      scheme: https
      tlsConfig:
        {{- with .Values.serviceMonitor.tlsConfig }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        ca: { secret: { name: {{ .Values.tls.secret | quote }}, key: ca.crt } }
        serverName: {{ include "nacos-core.name" . }}.{{ .Release.Namespace }}.svc
        {{- end }}
      {{- end }}
      {{- if $token.name }}
      authorization: { credentials: { name: {{ $token.name | quote }}, key: {{ $token.key | quote }} } }
      {{- end }}
{{- end }}

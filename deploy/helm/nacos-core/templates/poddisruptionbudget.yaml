{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "nacos-core.name" . | quote }}
  labels: {{- include "nacos-core.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "nacos-core.selector" . | nindent 6 }}
{{- end }}

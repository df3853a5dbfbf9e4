{{- if not .Values.auth.existingSecret }}
{{- $name := include "nacos-core.secret" . }}
{{- $existing := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name | quote }}
  labels: {{- include "nacos-core.labels" . | nindent 4 }}
  {{- if .Values.persistence.enabled }}
  # The volumes outlast `helm uninstall`, and the next installation must not change their password.
  annotations: { helm.sh/resource-policy: keep }
  {{- end }}
type: Opaque
data:
  admin-password: {{ get $existing "admin-password" | default (randAlphaNum 24 | b64enc) | quote }}
  cluster-secret: {{ get $existing "cluster-secret" | default (randAlphaNum 32 | b64enc) | quote }}
  {{- with get $existing "old-cluster-secret" }}
  old-cluster-secret: {{ . | quote }}
  {{- end }}
{{- end }}

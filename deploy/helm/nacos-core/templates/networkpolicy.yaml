{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "nacos-core.name" . | quote }}
  labels: {{- include "nacos-core.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "nacos-core.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - { port: http }
        - { port: tcp-grpc }
        {{- if include "nacos-core.dnsPort" . }}
        - { port: udp-dns, protocol: UDP }
        - { port: tcp-dns }
        {{- end }}
      {{- with .Values.networkPolicy.clients }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports: [{ port: tcp-members }]
      from:
        - podSelector:
            matchLabels: {{- include "nacos-core.selector" . | nindent 14 }}
        {{- with .Values.networkPolicy.otherSite }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}

{{- /* One Service for each pod, through which the other site reaches it. */}}
{{- if (.Values.site).serviceType }}
{{- range until (int .Values.replicaCount) }}
{{- $pod := printf "%s-%d" (include "nacos-core.name" $) . }}
{{- $dns := dict "external-dns.alpha.kubernetes.io/hostname" (printf "%s.%s" $pod $.Values.site.domain) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod | quote }}
  labels: {{- include "nacos-core.labels" $ | nindent 4 }}
  annotations:
    {{- include "nacos-core.annotations" (mergeOverwrite $dns ($.Values.site.serviceAnnotations | default dict)) | nindent 4 }}
spec:
  type: {{ $.Values.site.serviceType }}
  {{- if eq $.Values.site.serviceType "LoadBalancer" }}
  # The default would replace the sender's address by that of a node, which the NetworkPolicy refuses.
  externalTrafficPolicy: Local
  loadBalancerSourceRanges: {{ include "nacos-core.sourceRanges" $ }}
  {{- end }}
  publishNotReadyAddresses: true
  selector:
    {{- include "nacos-core.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod | quote }}
  ports:
    - { name: http, port: 8848, targetPort: http, appProtocol: {{ include "nacos-core.protocol" $ }} }
    - { name: tcp-grpc, port: 9848, targetPort: tcp-grpc, appProtocol: tcp }
    - { name: tcp-members, port: 9849, targetPort: tcp-members, appProtocol: tcp }
{{- end }}
{{- end }}

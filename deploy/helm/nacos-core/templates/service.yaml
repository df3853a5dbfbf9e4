# Service meshes must not treat gRPC as HTTP/2: all requests of a client must stay on one connection.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "nacos-core.name" . | quote }}
  labels: {{- include "nacos-core.labels" . | nindent 4 }}
  annotations: {{- include "nacos-core.annotations" .Values.service.annotations | nindent 4 }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "nacos-core.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 8848, targetPort: http, appProtocol: {{ include "nacos-core.protocol" . }} }
    - { name: tcp-grpc, port: 9848, targetPort: tcp-grpc, appProtocol: tcp }
    {{- with include "nacos-core.dnsPort" . }}
    - { name: udp-dns, port: {{ . }}, targetPort: udp-dns, protocol: UDP }
    - { name: tcp-dns, port: {{ . }}, targetPort: tcp-dns, appProtocol: tcp }
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "nacos-core.name" . }}-headless
  labels:
    {{- include "nacos-core.labels" . | nindent 4 }}
    app.kubernetes.io/component: members
  annotations: {{- include "nacos-core.annotations" dict | nindent 4 }}
spec:
  clusterIP: None
  # Members find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {{- include "nacos-core.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 8848, targetPort: http, appProtocol: {{ include "nacos-core.protocol" . }} }
    - { name: tcp-grpc, port: 9848, targetPort: tcp-grpc, appProtocol: tcp }
    - { name: tcp-members, port: 9849, targetPort: tcp-members, appProtocol: tcp }

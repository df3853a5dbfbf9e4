# The names of the ports keep service meshes from treating gRPC as HTTP/2: all requests of a client must stay on one
# connection.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "nacos-core.name" . }}
  labels: {{- include "nacos-core.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "nacos-core.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 8848, targetPort: http }
    - { name: tcp-grpc, port: 9848, targetPort: tcp-grpc }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "nacos-core.name" . }}-headless
  labels:
    {{- include "nacos-core.labels" . | nindent 4 }}
    app.kubernetes.io/component: members
spec:
  clusterIP: None
  # Members find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {{- include "nacos-core.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 8848, targetPort: http }
    - { name: tcp-grpc, port: 9848, targetPort: tcp-grpc }
    - { name: tcp-members, port: 9849, targetPort: tcp-members }

{{- $name := include "nacos-core.name" . }}
{{- include "nacos-core.checkSize" . }}
{{- include "nacos-core.checkPods" . }}
{{- include "nacos-core.checkValues" . }}
{{- include "nacos-core.checkSite" . }}
{{- $site := .Values.site | default dict }}
{{- $keys := (.Values.encryption).secret }}
{{- $scheme := ternary "HTTPS" "HTTP" (ne .Values.tls.secret "") }}
{{- $defaults := ternary (dict "auth" "on") (dict "auth" "off" "insecure" "on") .Values.auth.enabled }}
{{- $settings := mergeOverwrite (dict "cluster-tls" "required") $defaults .Values.settings }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name | quote }}
  labels: {{- include "nacos-core.labels" . | nindent 4 }}
  annotations:
    nacos-core/replica-count: {{ .Values.replicaCount | quote }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-headless
  # The members of a new cluster wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "nacos-core.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "nacos-core.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations: {{- include "nacos-core.annotations" .Values.podAnnotations | nindent 8 }}
    spec:
      serviceAccountName: {{ $name | quote }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      securityContext: {{- include "nacos-core.podSecurityContext" . | nindent 8 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "nacos-core.selector" . | nindent 20 }}
        {{- end }}
      containers:
        - name: nacos-core
          image: {{ include "nacos-core.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            {{- if not .Values.settings.host }}
            # With an IPv6 address, the node listens on IPv6, too.
            - name: POD_IPS
              valueFrom: { fieldRef: { fieldPath: status.podIPs } }
            {{- end }}
            - { name: STATEFULSET_NAME, value: {{ $name | quote }} }
            - { name: STATEFULSET_SERVICE, value: {{ $name }}-headless }
            {{- with $site.domain }}
            - { name: STATEFULSET_DOMAIN, value: {{ . | quote }} }
            {{- end }}
            {{- with $site.name }}
            - { name: NACOS_CORE_SITE, value: {{ . | quote }} }
            {{- end }}
            {{- if $site.standby }}
            - { name: NACOS_CORE_STANDBY, value: "on" }
            - { name: NACOS_CORE_JOIN, value: {{ $site.join | quote }} }
            {{- end }}
            - name: NACOS_CORE_ADMIN_PASSWORD
              valueFrom: { secretKeyRef: { name: {{ include "nacos-core.secret" . | quote }}, key: admin-password } }
            - name: NACOS_CORE_CLUSTER_SECRET
              valueFrom: { secretKeyRef: { name: {{ include "nacos-core.secret" . | quote }}, key: cluster-secret } }
            - name: NACOS_CORE_OLD_CLUSTER_SECRET
              valueFrom: { secretKeyRef: { name: {{ include "nacos-core.secret" . | quote }}, key: old-cluster-secret, optional: true } }
            {{- if .Values.tls.secret }}
            - { name: NACOS_CORE_TLS_CERT, value: /etc/nacos-core/tls/tls.crt }
            - { name: NACOS_CORE_TLS_KEY, value: /etc/nacos-core/tls/tls.key }
            {{- end }}
            {{- if $keys }}
            - { name: NACOS_CORE_DATA_KEY_FILE, value: /etc/nacos-core/keys/data.key }
            {{- end }}
            {{- range $option, $value := $settings }}
            {{- /* Helm reads numbers as floats and would print a million as 1e+06. */}}
            {{- if kindIs "float64" $value }}{{ $value = int64 $value }}{{ end }}
            - { name: NACOS_CORE_{{ $option | replace "-" "_" | upper }}, value: {{ $value | toString | quote }} }
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: http, containerPort: 8848 }
            - { name: tcp-grpc, containerPort: 9848 }
            - { name: tcp-members, containerPort: 9849 }
            {{- with include "nacos-core.dnsPort" . }}
            - { name: udp-dns, containerPort: {{ . }}, protocol: UDP }
            - { name: tcp-dns, containerPort: {{ . }} }
            {{- end }}
          {{- if .Values.maintenance }}
          command: [sh, -c, "trap exit TERM; echo 'maintenance: this pod runs no node'; sleep infinity & wait"]
          {{- else }}
          # Loading a large log takes time, and the process answers nothing meanwhile.
          startupProbe:
            httpGet: { path: /nacos/v3/admin/core/state/liveness, port: http, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /nacos/v3/admin/core/state/liveness, port: http, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /nacos/v3/admin/core/state/readiness, port: http, scheme: {{ $scheme }} }
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec:
                # SIGUSR1: hand over the leadership and report not ready. At SIGTERM, when the Service no longer names
                # this pod, the node sends its clients away.
                command: [sh, -c, "kill -USR1 1; sleep 5"]
          {{- end }}
          resources: {{- include "nacos-core.resources" . | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /home/nacos/data }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.tls.secret }}
            - { name: tls, mountPath: /etc/nacos-core/tls, readOnly: true }
            {{- end }}
            {{- if $keys }}
            - { name: data-keys, mountPath: /etc/nacos-core/keys, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        - name: tmp
          emptyDir: {}
        {{- with .Values.tls.secret }}
        - name: tls
          secret: { secretName: {{ . | quote }} }
        {{- end }}
        {{- with $keys }}
        - name: data-keys
          secret: { secretName: {{ . | quote }}, defaultMode: {{ include "nacos-core.secretMode" $ }} }
        {{- end }}
        {{- if not .Values.persistence.enabled }}
        - name: data
          emptyDir: {}
        {{- end }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata:
        name: data
        {{- with .Values.persistence.annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: {{- toYaml .Values.persistence.accessModes | nindent 10 }}
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources: { requests: { storage: {{ .Values.persistence.size }} } }
  {{- end }}

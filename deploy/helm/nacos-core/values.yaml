# Members of the cluster: 1, 3 or 5. Scale with this value: new pods join, surplus pods leave the cluster first.
replicaCount: 3

image:
  repository: nacos-core
  tag: ""  # default: appVersion of the chart
  pullPolicy: IfNotPresent
imagePullSecrets: []

auth:
  # Off: anyone who can reach the service can read and change everything.
  enabled: true
  # Secret with the keys admin-password (of the user nacos) and cluster-secret (16 characters or more). Without it, the
  # chart creates a secret with random values and keeps it as long as the volumes: also after `helm uninstall`.
  # `helm template` and Argo CD need this secret. While cluster-secret changes, old-cluster-secret has its former value.
  existingSecret: ""

tls:
  # Secret of type kubernetes.io/tls with the certificate for clients; it needs the name of the service. Without it,
  # connections of clients are not encrypted.
  secret: ""

encryption:
  # Secret with the key file data.key, which encrypts the volumes and the backups (docs/reference/kubernetes.md)
  secret: ""

# For two data centres, each with a release of its own (docs/reference/kubernetes.md)
site:
  name: ""
  # True: new pods join the cluster through the member `join` (HOST:PORT) in the other site, and never begin a cluster.
  standby: false
  join: ""
  # The members are called POD.DOMAIN, and both sites must reach them by these names. Default: the headless Service,
  # which only this Kubernetes knows.
  domain: ""
  # If the other site cannot reach pods: LoadBalancer gives each pod a Service, which has the name of the pod.
  # The balancers admit only the ipBlocks of networkPolicy.otherSite, and ownRanges.
  serviceType: ""
  # Ask your cloud for an internal balancer here. Most clouds create a public one by default.
  serviceAnnotations: {}
  # The networks of this site's nodes, pods and clients, for example: [10.1.0.0/16]
  ownRanges: []

# True: the pods run no node, so that commands can restore or recover their volumes (docs/guides/kubernetes.md).
maintenance: false

# The revision of the release that may be installed although a pod is down. The refusal names the number.
forceRevision: 0

# Options of `nacos-core --help`, for example: {log-level: debug, config-quota: "on"}. The chart refuses port,
# peer-port and tls-client-ca. With dns-port, the Service and the NetworkPolicy get that port.
settings: {}
extraEnv: []
# For settings that name files or folders, such as ldap-ca-file and backup-folder
extraVolumes: []
extraVolumeMounts: []

persistence:
  # Off: a pod loses its data when it stops, and the cluster loses all data when all pods stop.
  enabled: true
  size: 5Gi
  storageClass: ""  # default: the default class of the cluster
  accessModes: [ReadWriteOnce]
  annotations: {}

# A node sizes its budgets by the memory limit. So without a request for memory, a pod requests its limit.
resources:
  requests: {cpu: 250m}
  limits: {memory: 1Gi}

service:
  type: ClusterIP
  annotations: {}

podDisruptionBudget:
  enabled: true  # at most one pod at a time is evicted

networkPolicy:
  enabled: true  # only members can reach port 9849
  # Clients that may reach ports 8848 and 9848 and DNS, as in `from` of a NetworkPolicy; empty: all
  clients: []
  # Where the members of the other site connect from, for example: [{ipBlock: {cidr: 10.2.0.0/16}}]
  otherSite: []

serviceMonitor:
  enabled: false  # needs the Prometheus operator
  interval: 15s
  labels: {}
  # Secret with an access token for the metrics, needed with authentication (docs/reference/users.md)
  tokenSecret: {name: "", key: token}
  # How Prometheus checks the certificate of tls.secret. Default: with ca.crt of that secret, for the name of the service.
  # For a certificate of a public authority, whose secret has no ca.crt: {serverName: nacos.example.com}
  tlsConfig: {}

serviceAccount:
  annotations: {}
# Pods run with user, group and fsGroup 10001. True: the platform assigns these ids. OpenShift is recognized without it,
# except by `helm template`.
platformAssignsIds: false
# Fields that replace those of the pods' securityContext, for example: {runAsUser: 2000, fsGroup: 2000}
podSecurityContext: {}
podAnnotations: {}
podLabels: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
# Default: spread the pods over the nodes if possible
affinity: {}
topologySpreadConstraints: []
terminationGracePeriodSeconds: 60

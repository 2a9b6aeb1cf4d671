# Names and meanings are those of Bitnami's chart of etcd. What is not here is refused, not ignored.
nameOverride: ""
fullnameOverride: ""
commonLabels: {}
commonAnnotations: {}
clusterDomain: cluster.local

image:
  registry: ""
  repository: muster
  # Default: the chart's appVersion.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# An odd number: three members tolerate the loss of one, and five the loss of two.
replicaCount: 3

auth:
  # Not Bitnami's. Its key `secret` has at least 32 random characters, which sign scoped tokens. Default: a secret that the chart
  # makes, kept from one upgrade to the next.
  existingTokenSecret: ""
  # Not Bitnami's. Its key `keys` is the --secrets-key-file. Default: a secret that the chart makes, which cannot be changed and
  # outlasts the release. Keep a copy: no backup has it.
  existingSecretsKey: ""
  rbac:
    # Calls need a user. The first one is root, with the password below or the one in the secret.
    create: true
    # Has to be true where create is false.
    allowNoneAuthentication: true
    # Default: a random one, kept from one upgrade to the next.
    rootPassword: ""
    existingSecret: ""
    existingSecretPasswordKey: ""
  client:
    secureTransport: false
    # Certificate, key and authority, valid for the names listed in the README.
    existingSecret: ""
    # Clients have to show a certificate.
    enableAuthentication: false
    certFilename: cert.pem
    certKeyFilename: key.pem
    # Default: ca.crt.
    caFilename: ""
  peer:
    # Unlike Bitnami's, this is on: whoever is admitted to the peer port can write anything.
    secureTransport: true
    # Self-signed certificates that are not verified: they protect only against eavesdropping.
    useAutoTLS: false
    # Its authority must sign only for members. Default: one that the chart makes, kept from one upgrade to the next.
    existingSecret: ""
    # Peers have to show a certificate even if this is false, unless useAutoTLS is set.
    enableAuthentication: false
    certFilename: cert.pem
    certKeyFilename: key.pem
    caFilename: ""

# Not Bitnami's. Without logins and TLS, or if this is set, HTTP clients may call the members only by the names of the
# services and pods, by localhost, by ingress.hostname, and by these names or addresses. "*" allows all.
hostWhitelist: []

# Not Bitnami's. Permits a LoadBalancer, a NodePort or an ingress without TLS, and passwords and tokens for gateway.cluster.endpoints without it.
allowCleartext: false

autoCompactionMode: periodic
# How much history is kept, even if it fills the quota. Empty keeps 8 hours, or less if the quota needs the room.
autoCompactionRetention: ""
initialClusterToken: muster
# etcd's flag. Without it, a new cluster needs all of its pods. With new, a majority without data founds one.
initialClusterState: ""
logLevel: info

# More variables of a member, such as ETCD_QUOTA_BACKEND_BYTES.
extraEnvVars: []
extraEnvVarsCM: ""
extraEnvVarsSecret: ""

persistence:
  enabled: true
  # "-" is none at all, for volumes that exist already.
  storageClass: ""
  accessModes: [ReadWriteOnce]
  size: 8Gi
  annotations: {}
  labels: {}
persistentVolumeClaimRetentionPolicy:
  enabled: false
  whenScaled: Retain
  whenDeleted: Retain

service:
  type: ClusterIP
  ports:
    client: 2379
  nodePorts:
    client: ""
  clusterIP: ""
  loadBalancerIP: ""
  loadBalancerSourceRanges: []
  externalTrafficPolicy: Cluster
  annotations: {}

networkPolicy:
  # Only members reach the peer port, and everybody reaches the other ports.
  enabled: true

resources:
  requests:
    cpu: 250m
    memory: 512Mi

pdb:
  create: true
  minAvailable: ""
  # Default, where minAvailable is not set either: 1.
  maxUnavailable: ""

metrics:
  # Annotations by which Prometheus finds the pods.
  enabled: false
  podAnnotations:
    prometheus.io/scrape: "true"
    prometheus.io/port: "2381"
  podMonitor:
    enabled: false
    namespace: ""
    interval: 30s
    scrapeTimeout: ""
    additionalLabels: {}

serviceAccount:
  create: true
  name: ""
  annotations: {}
  # A pod reads its StatefulSet before it ends, and leaves the cluster on a scale-down.
  automountServiceAccountToken: true

updateStrategy:
  type: RollingUpdate
podAnnotations: {}
podLabels: {}
# Pods on different hosts: soft, hard, or "" for anywhere. Not used where affinity is set.
podAntiAffinityPreset: soft
affinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
terminationGracePeriodSeconds: 60

podSecurityContext:
  enabled: true
  fsGroup: 1001
containerSecurityContext:
  enabled: true
  runAsUser: 1001
  runAsGroup: 1001
  runAsNonRoot: true
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
  seccompProfile:
    type: RuntimeDefault

# Not Bitnami's. Stateless gateways serve HTTP and WebSockets, but no gRPC.
gateway:
  enabled: false
  replicaCount: 2
  # How the gateways reach the cluster.
  cluster:
    # The client URLs of an outside etcd or Muster. With these, the chart runs no members of its own.
    endpoints: []
    # Requests without a token run as this user, whose password is in the secret.
    user: ""
    existingSecret: ""
    existingSecretPasswordKey: password
    tls:
      # Has the authority that signed the members. Default for the chart's members: that of auth.client.
      existingSecret: ""
      # The gateways show the certificate in that secret.
      enableAuthentication: false
      certFilename: tls.crt
      certKeyFilename: tls.key
      caFilename: ca.crt
  # How clients reach the gateways.
  tls:
    # Has the certificate and its key, and turns TLS on.
    existingSecret: ""
    # Clients have to show a certificate. If the cluster has users, set MUSTER_GATEWAY_TOKEN_USER in extraEnvVars, to learn of revoked keys.
    enableAuthentication: false
    certFilename: tls.crt
    certKeyFilename: tls.key
    caFilename: ca.crt
  # Without TLS, clients may call the gateways only by the service's names, by localhost, and by these. "*" allows all.
  hostWhitelist: []
  service:
    type: ClusterIP
    port: 2390
    annotations: {}
  # More variables of a gateway, such as MUSTER_GATEWAY_CORS. In front of a cluster with users, events and drains need
  # MUSTER_GATEWAY_TOKEN_USER.
  extraEnvVars: []
  resources:
    requests:
      cpu: 250m
      memory: 256Mi
  podAnnotations: {}
  podLabels: {}
  # Default: pods prefer different hosts.
  affinity: {}
  nodeSelector: {}
  tolerations: []

# Not Bitnami's. Importers copy instances into the registry.
sync:
  kubernetes:
    # Imports the pods of the Services that have the annotation muster/sync: "true".
    enabled: false
    # Imports Services without the annotation too.
    all: false
    # The importer may read only these namespaces, which must exist. Name at least one.
    namespaces: []
    # The services that it may register, or "*" for all. Required with auth.rbac.create.
    services: []
    # The origin of the instances. Each Kubernetes cluster of one registry needs its own.
    name: kubernetes
  # Other Muster clusters by name, such as eu: { from: [https://eu.example.com:2379] }. The README has the fields.
  clusters: {}
  tls:
    # Has tls.crt and tls.key, if this registry requires a certificate of its clients.
    existingSecret: ""
  # Muster's namespace for the instances.
  namespace: default
  # The copies of an importer elect one, which does the work.
  replicaCount: 2
  extraEnvVars: []
  resources:
    requests:
      cpu: 50m
      memory: 128Mi
  nodeSelector: {}
  tolerations: []

# Not Bitnami's. An adapter listens in members and gateways. DNS gets Services of its own. With auth.rbac.create,
# calls lists the services that the members show there without a login, as in the access file.
adapters:
  dns: { enabled: false, port: 8600, calls: [] }
  consul: { enabled: false, port: 8500, calls: [] }
  xds: { enabled: false, port: 8502, calls: [] }

# Not Bitnami's. A Job applies this at each install and upgrade.
access:
  # These three are the access file.
  services: {}
  users: {}
  issuers: []
  # What each service account logs in as, such as shop/orders: { service: orders } or ops/prometheus: { role: viewer }.
  serviceAccounts: {}
  # The issuer of their tokens.
  kubernetes:
    # What `kubectl get --raw /.well-known/openid-configuration` calls the issuer. Hosted clusters have their own.
    url: https://kubernetes.default.svc.cluster.local
    jwksUrl: https://kubernetes.default.svc/openid/v1/jwks
    audience: muster
  # Applies these values even if they keep none of the services, users and issuers that were applied before.
  replaceAll: false

# Not Bitnami's. Serves the console and the HTTP API outside the cluster.
ingress:
  enabled: false
  hostname: ""
  ingressClassName: ""
  # Has the certificate for the host name, and turns TLS on.
  existingSecret: ""
  annotations: {}

# Not Bitnami's. Each member saves backups.
backup:
  enabled: false
  interval: 24h
  # How many each member keeps.
  retention: 7
  # A ReadWriteMany claim, in which each member has a directory. Default: the member's own volume.
  existingClaim: ""

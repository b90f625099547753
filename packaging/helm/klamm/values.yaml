# See docs/install/kubernetes.md in Klamm's repository.

image:
  # No image is published. Build it from the repository, and push it to your registry.
  repository: klamm
  # Defaults to the chart's appVersion. Quote a tag such as 1.10, which YAML reads as the number 1.1.
  tag: ""
  # Takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

nameOverride: ""
fullnameOverride: ""
commonLabels: {}
clusterDomain: cluster.local

# From `klamm storage random-uuid`. Defaults to a hash of the namespace and the release name. Fixed at installation.
clusterId: ""

brokers:
  # Lowering this drains the last brokers before their pods are removed; see scaleDown.
  replicas: 3
  resources:
    requests:
      cpu: 250m
      memory: 1Gi
    limits:
      # Includes the page cache, from which consumers read.
      memory: 1Gi
  # Fixed at installation.
  persistence:
    # If false, a pod loses its data whenever it is replaced.
    enabled: true
    size: 20Gi
    # Empty for the default class, "-" for none.
    storageClass: ""
    annotations: {}
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  # Defaults to a preference for different machines.
  affinity: {}
  # The labelSelector defaults to the pods of the StatefulSet.
  topologySpreadConstraints:
    - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}

controllers:
  # Voters of the quorum: 1, 3, 5 or 7. Fixed at installation.
  replicas: 3
  # If false, the first broker pods are also the controllers. Fixed at installation.
  dedicated: false
  # The remaining values apply to dedicated controllers.
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 256Mi
  persistence:
    enabled: true
    size: 4Gi
    storageClass: ""
    annotations: {}
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints:
    - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}

# The Jobs that drain brokers before an upgrade or a rollback removes their pods, and unregister those brokers afterward.
scaleDown:
  # auto, always or never. Use always with Argo CD once the cluster exists, because auto needs Helm's access to Kubernetes.
  jobs: auto
  # Options of `klamm cluster decommission`, such as --allow-fewer-racks or --throttle=50MB.
  options: []
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 256Mi
  podAnnotations: {}
  podLabels: {}

# Keys of server.properties for all nodes, such as `log.retention.hours: 72`. Quote numbers of more than 15 digits.
# A value can refer to a variable of extraEnv as ${env:NAME}.
# The chart makes heal the default of klamm.balancer.mode.
config: {}
# A level, or levels per module, such as "info,broker=debug".
logLevel: info

tieredStorage:
  # klamm.remote.storage.url for all nodes, such as s3://BUCKET/PREFIX?region=REGION. Enables tiered storage.
  # Credentials come from a Secret in extraEnvFrom, or from the identity of the service account.
  url: ""

rack:
  # The pod label that holds broker.rack. Kubernetes 1.35 and later copy topology.kubernetes.io/zone from the machine.
  podLabel: ""
  # Alternatively, racks that are assigned to the brokers in turn. Their volumes must pin the pods to these racks.
  names: []

tls:
  # A Secret with tls.crt, tls.key and optionally ca.crt, which clientAuth needs. Enables TLS on all listeners.
  existingSecret: ""
  # Client certificates on the client and external listeners: none, requested or required. With required, also between nodes.
  clientAuth: none

sasl:
  # A Secret whose keys are user names and whose values are passwords. Enables SASL on all listeners.
  existingSecret: ""
  # Several nodes need TLS to protect their password. Set this instead if a service mesh or the pod network encrypts their traffic.
  networkIsEncrypted: false
  # The key of the Secret with which the nodes log in to each other.
  nodeUser: klamm
  # For clients: PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512. OAUTHBEARER and GSSAPI take their settings from `config`.
  mechanisms: [SCRAM-SHA-512]

authorization:
  enabled: false
  # Such as User:admin. With TLS and without SASL, include the subject of the nodes' certificate.
  superUsers: []

# Kafka Connect workers, with the built-in plugins.
connect:
  enabled: false
  replicas: 1
  # Keys of the workers' properties. The file connectors are disabled unless klamm.file.allowed.paths is set.
  config: {}
  # With SASL, the key of sasl.existingSecret with which the workers log in.
  user: connect
  # With TLS, a Secret like tls.existingSecret with the workers' own certificate, for HTTPS and for tls.clientAuth.
  tlsSecret: ""
  # A Secret whose key `password` is the password of `admin` in the REST API. Required with TLS or SASL.
  passwordSecret: ""
  resources:
    requests:
      cpu: 100m
      memory: 512Mi
    limits:
      memory: 512Mi
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# The schema registry. Its values have the same meaning as Connect's.
registry:
  enabled: false
  replicas: 1
  config: {}
  user: registry
  tlsSecret: ""
  passwordSecret: ""
  # A Secret whose key `password` is the password of `reader`, who cannot change schemas. Give it to consumers.
  readerPasswordSecret: ""
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 256Mi
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# The web console. With SASL, people sign in with its token and their own Kafka credentials.
console:
  enabled: false
  # The address of your Ingress, such as https://kafka.example.com. Defaults to that of `kubectl port-forward`.
  publicUrl: ""
  readOnly: false
  noRecords: false
  # With TLS, a Secret like tls.existingSecret with the console's own certificate, for HTTPS and for tls.clientAuth.
  tlsSecret: ""
  # A Secret whose key `token` is the access token, from `klamm storage random-uuid`. Defaults to a new token at each start.
  tokenSecret: ""
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 256Mi
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# A Job that runs `klamm apply` after each installation and upgrade. It deletes nothing, and refuses changes that can lose records.
apply:
  # The text of a cluster file, as from `--set-file apply.clusterFile=cluster.yaml`. Enables the Job.
  clusterFile: ""
  # Files that the cluster file names, such as schemas, by file name. They are stored in a ConfigMap, so do not put secrets here.
  files: {}
  # The longest wait for all brokers, and for the registry and Connect if the file uses them.
  waitSeconds: 600
  # With SASL, the key of sasl.existingSecret with which the Job logs in.
  user: admin
  # With tls.clientAuth, a Secret like tls.existingSecret with the Job's own certificate.
  tlsSecret: ""
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 256Mi
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  # These pass Secrets for the file's {env: VARIABLE} and {file: PATH}.
  extraEnv: []
  extraEnvFrom: []
  extraVolumes: []
  extraVolumeMounts: []

# The bootstrap Service for clients inside Kubernetes.
service:
  annotations: {}

# A Service per broker, and one for bootstrapping, for clients outside Kubernetes.
external:
  enabled: false
  # LoadBalancer, NodePort, or ClusterIP behind your own gateway.
  type: LoadBalancer
  # The advertised host, in which {id} is the broker id: kafka-{id}.example.com. NodePort defaults to the machine's IP address.
  host: ""
  # Alternatively, one host per broker.
  hosts: []
  # The port of the Services, which is advertised unless the type is NodePort.
  port: 9095
  # The node port of the bootstrap Service. Broker 0 has the next one, and so on.
  firstNodePort: 30090
  # Annotations of the brokers' Services, in which {id} and {host} are replaced.
  annotations: {}
  bootstrapAnnotations: {}
  externalTrafficPolicy: Cluster
  loadBalancerClass: ""
  loadBalancerSourceRanges: []

# Every node, worker and registry serves metrics on port 9404.
metrics:
  # These two need the Prometheus Operator.
  podMonitor:
    enabled: false
    labels: {}
    interval: 30s
    metricRelabelings: []
  prometheusRule:
    enabled: false
    labels: {}
  # A ConfigMap for Grafana's dashboard sidecar. One serves all releases.
  dashboard:
    enabled: false
    labels:
      grafana_dashboard: "1"

networkPolicy:
  # Admits only this release's nodes to the controller and inter-broker ports.
  enabled: false
  # Peers that may reach the client port and the metrics port. An empty list admits all.
  clientsFrom: []
  metricsFrom: []
  # Peers that may reach Connect, the registry and the console. An empty list stands for clientsFrom.
  connectFrom: []
  registryFrom: []
  consoleFrom: []

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# RollingUpdate, or OnDelete to replace the pods yourself.
updateStrategy: RollingUpdate
# Evictions ignore this, and so do rolling updates in older Kubernetes versions. Prefer readinessProbe.initialDelaySeconds.
minReadySeconds: 0
# A controlled shutdown may take 5 minutes, and the logs are closed after it.
terminationGracePeriodSeconds: 360
priorityClassName: ""

startupProbe:
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 300
livenessProbe:
  periodSeconds: 10
  timeoutSeconds: 10
  failureThreshold: 6
readinessProbe:
  # Lets DNS caches drop the old address of a replaced pod before the next pod stops. A single node can use 0.
  initialDelaySeconds: 30
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 3

# The service account of the brokers and controllers.
serviceAccount:
  create: true
  name: ""
  annotations: {}

# Connect, the registry, the console and the Job have another account, so that they cannot reach the bucket of tiered storage.
clientServiceAccount:
  # An existing account. Without a name, the chart creates one if serviceAccount.create is true.
  name: ""
  annotations: {}

# These meet the Restricted Pod Security Standard. On OpenShift, set the three ids to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # Otherwise every start changes the owner of every segment.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

# For the nodes.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
initContainers: []
sidecars: []

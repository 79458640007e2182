# Every value is checked against values.schema.json. What the server's own settings mean: docs/reference/configuration.md

# The pods that run. To go below the number of members, take members out of the cluster first: docs/operations/kubernetes.md
replicas: 3

# Pods 0 to replicas-1, and at least this many, know each other by name. They found the cluster together when all of their volumes are
# empty; a pod that comes later finds it founded, and asks to be taken in. Keep it when replicas goes down.
initialMembers: 3

image:
  repository: gesta
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: [] # names

# Encryption: a Secret with tls.crt, tls.key and ca.crt. Clients see the certificate; between nodes both ends show it, and it must be
# from ca.crt. Without a Secret the chart refuses to render unless insecure is true: whoever reaches the ports then reads and writes
# everything.
tls:
  secretName: ""
insecure: false

# A Secret with a key "token": who shows that token is an admin, for automation. Who may run commands in a pod is one
# without it.
adminTokenSecret: ""

# With a way to find the others no cluster is ever founded, also when all volumes are lost: a pod with an empty volume asks those that it
# finds to be taken in. To be set once the cluster stands; then another number of replicas restarts nobody. srv and dns ask for the
# headless service, kubernetes asks the API for the release's pods (and brings a Role to do so). With certificates dns and kubernetes
# need the pods' addresses in them.
discovery: none

# The server's settings, as in its file; these win over what the chart sets in no other way.
settings: {}
#  initial_access: closed # a new cluster refuses from the start what no rule allows: docs/operations/access-control.md
#  limits:
#    event_bytes: 2MiB
extraEnv: []
#  - name: OTEL_EXPORTER_OTLP_ENDPOINT
#    value: http://collector.monitoring:4317

# How long a stopping pod is given: first it leaves the services while it still answers, then it drains.
preStopSeconds: 5
drainSeconds: 15

persistence:
  size: 20Gi
  storageClassName: "" # default: the cluster's
  annotations: {}

resources:
  requests:
    cpu: 500m
    memory: 1Gi
  limits:
    memory: 2Gi

service:
  type: ClusterIP
  annotations: {}

clusterDomain: cluster.local

# The label of the pod that tells its zone, so that replicas are spread over zones. From Kubernetes 1.35 on, pods have
# topology.kubernetes.io/zone by themselves. Empty: no zone is told.
zoneLabel: ""

# Pods are spread over nodes and zones. DoNotSchedule keeps a pod waiting rather than put two on one node.
topologySpread:
  whenUnsatisfiable: ScheduleAnyway

podDisruptionBudget:
  enabled: true

# Who may connect. The port between the nodes is theirs alone. An empty list lets in the pods of the release's namespace.
networkPolicy:
  enabled: true
  from: []
#    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}

serviceAccount:
  create: true
  name: ""
  annotations: {}

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}

podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""

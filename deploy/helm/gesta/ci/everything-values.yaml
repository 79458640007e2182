replicas: 5
tls:
  secretName: gesta-tls
image:
  tag: "1.2.3"
  pullSecrets: [registry]
discovery: kubernetes
resourceSecrets: gesta-secrets
backup:
  claimName: gesta-backup
settings:
  log:
    level: debug
  limits:
    event_bytes: 2MiB
extraEnv:
  - name: OTEL_EXPORTER_OTLP_ENDPOINT
    value: http://collector.monitoring:4317
preStopSeconds: 10
drainSeconds: 30
persistence:
  storageClassName: fast
  annotations: {kept: "yes"}
service:
  type: LoadBalancer
  annotations: {internal: "true"}
zoneLabel: topology.kubernetes.io/zone
topologySpread:
  whenUnsatisfiable: DoNotSchedule
networkPolicy:
  from:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}
serviceAccount:
  annotations: {role: reader}
serviceMonitor:
  enabled: true
  labels: {release: prometheus}
podAnnotations: {a: b}
podLabels: {team: orders}
nodeSelector: {disk: nvme}
tolerations:
  - {key: dedicated, operator: Equal, value: db, effect: NoSchedule}
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms:
        - matchExpressions: [{key: arch, operator: In, values: [amd64]}]
priorityClassName: database

# A three-node replacement for Chief of State. To adapt an existing manifest, see docs/migration/chief-of-state.md.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: chief-of-state
spec:
  serviceName: chief-of-state-nodes
  replicas: 3
  podManagementPolicy: Parallel # the initial nodes must start together to bootstrap
  selector:
    matchLabels:
      app: chief-of-state
  template:
    metadata:
      labels:
        app: chief-of-state
    spec:
      serviceAccountName: chief-of-state
      terminationGracePeriodSeconds: 30 # graceful shutdown takes up to 15 s
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: chief-of-state
      containers:
        - name: chief-of-state
          image: gesta-chief-of-state
          args: [run]
          env:
            - name: COS_DEPLOYMENT_MODE
              value: kubernetes
            - name: COS_KUBERNETES_APP_LABEL
              value: chief-of-state
            - name: COS_REPLICA_COUNT
              value: "3"
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: GESTA_NODE_ID # the node's name in gesta cluster status
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: COS_WRITE_SIDE_HOST
              value: bank-writeside
            - name: COS_WRITE_SIDE_PORT
              value: "50051"
          ports:
            - name: grpc
              containerPort: 9000
            - name: probes
              containerPort: 8558
          livenessProbe:
            httpGet:
              path: /alive
              port: probes
          readinessProbe:
            httpGet:
              path: /ready
              port: probes
          volumeMounts:
            - name: data
              mountPath: /data
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
---
# Client service.
apiVersion: v1
kind: Service
metadata:
  name: chief-of-state
spec:
  selector:
    app: chief-of-state
  ports:
    - name: grpc
      port: 9000
      targetPort: grpc
---
# Headless service that resolves pods even before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: chief-of-state-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: chief-of-state
  ports:
    - name: nodes
      port: 7090
---
# Peer discovery by label requires permission to list pods.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: chief-of-state
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: chief-of-state
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: chief-of-state
subjects:
  - kind: ServiceAccount
    name: chief-of-state
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: chief-of-state
---
# Evict one pod at a time to preserve the quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: chief-of-state
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: chief-of-state

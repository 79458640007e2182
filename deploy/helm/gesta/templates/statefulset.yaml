{{- if not (or .Values.tls.secretName .Values.insecure) }}
{{- fail "set tls.secretName to a Secret with tls.crt, tls.key and ca.crt, or insecure=true to allow unencrypted access for anyone who can reach the ports" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "gesta.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "gesta.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "gesta.peers" . }}
  replicas: {{ .Values.replicas }}
  # The initial members must start together to bootstrap. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  # Retain volumes when pods or the release are deleted, because they contain the event log.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      {{- include "gesta.selector" . | nindent 6 }}
  template:
    metadata:
      labels: # omits the chart version, so that a chart upgrade alone does not restart pods
        {{- include "gesta.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        checksum/settings: {{ toYaml .Values.settings | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "gesta.serviceAccount" . }}
      automountServiceAccountToken: {{ eq .Values.discovery "kubernetes" }}
      enableServiceLinks: false # service link variables would be read as unknown GESTA_* settings
      terminationGracePeriodSeconds: {{ add .Values.preStopSeconds .Values.drainSeconds 10 }}
      {{- include "gesta.podSettings" . | nindent 6 }}
      {{- if not .Values.affinity }}
      # The scheduler ignores both spread constraints for a host that has no zone label.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "gesta.selector" . | nindent 20 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range $key := list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - maxSkew: 1
          topologyKey: {{ $key }}
          whenUnsatisfiable: {{ $.Values.topologySpread.whenUnsatisfiable }}
          labelSelector:
            matchLabels:
              {{- include "gesta.selector" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: gesta
          image: {{ include "gesta.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve]
          env:
            {{- include "gesta.env" . | nindent 12 }}
          ports:
            - name: grpc
              containerPort: 7070
            - name: http
              containerPort: 7080
            - name: peer
              containerPort: 7090
          # /health succeeds from startup. /ready succeeds once the node has caught up, which paces rolling updates.
          startupProbe:
            {{- include "gesta.probe" (list . "/health") | nindent 12 }}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            {{- include "gesta.probe" (list . "/health") | nindent 12 }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            {{- include "gesta.probe" (list . "/ready") | nindent 12 }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          {{- if .Values.preStopSeconds }}
          lifecycle:
            preStop:
              sleep:
                seconds: {{ .Values.preStopSeconds }}
          {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: tmp
              mountPath: /tmp
            - name: settings
              mountPath: /etc/gesta
              readOnly: true
            {{- if .Values.tls.secretName }}
            - name: tls
              mountPath: /etc/gesta-tls
              readOnly: true
            {{- end }}
            {{- if get .Values "adminTokenSecret" }}
            - name: admin
              mountPath: /etc/gesta-admin
              readOnly: true
            {{- end }}
            {{- with include "gesta.backupMounts" (list . false) }}
            {{- . | trim | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: settings
          configMap:
            name: {{ include "gesta.fullname" . }}
        {{- with .Values.tls.secretName }}
        - name: tls
          secret:
            secretName: {{ . }}
            defaultMode: 0440
        {{- end }}
        {{- with get .Values "adminTokenSecret" }}
        - name: admin
          secret:
            secretName: {{ . }}
            defaultMode: 0440
        {{- end }}
        {{- with include "gesta.backupVolumes" . }}
        {{- . | trim | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        {{- with .Values.persistence.annotations }}
        annotations:
          {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        {{- include "gesta.claimSpec" . | nindent 8 }}

{{- if get (get .Values "restore" | default dict) "enabled" }}
{{- if .Values.replicas }}
{{- fail "restore.enabled requires replicas=0, because no node may run during a restore; set restore.enabled=false to start the nodes" }}
{{- end }}
# The StatefulSet adopts this claim by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ include "gesta.fullname" . }}-0
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "gesta.selector" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    {{- with .Values.persistence.annotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- include "gesta.claimSpec" . | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so each revision has its own.
  name: {{ include "gesta.fullname" . }}-restore-{{ .Release.Revision }}
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: gesta
    app.kubernetes.io/instance: {{ .Release.Name }}
    app.kubernetes.io/component: restore
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        app.kubernetes.io/name: gesta
        app.kubernetes.io/instance: {{ .Release.Name }}
        app.kubernetes.io/component: restore
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "gesta.serviceAccount" . }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- include "gesta.podSettings" . | nindent 6 }}
      containers:
        - name: restore
          image: {{ include "gesta.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            {{- concat (list "backup" "restore" "--data" "/data") (get .Values.restore "args" | default list) | toYaml | nindent 12 }}
          {{- with .Values.extraEnv }}
          env:
            {{- toYaml . | nindent 12 }}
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
            {{- with include "gesta.backupMounts" (list . true) }}
            {{- . | trim | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: data
          persistentVolumeClaim:
            claimName: data-{{ include "gesta.fullname" . }}-0
        {{- with include "gesta.backupVolumes" . }}
        {{- . | trim | nindent 8 }}
        {{- end }}
{{- end }}

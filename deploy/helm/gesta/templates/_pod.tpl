{{/* Environment variables take precedence over the configuration file. */}}
{{- define "gesta.env" -}}
- name: GESTA_NODE_ID
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
- name: GESTA_CONFIG
  value: /etc/gesta/gesta.yaml
- name: GESTA_PEER_LISTEN
  value: :7090
- name: GESTA_PEER_ADVERTISE
  value: $(GESTA_NODE_ID).{{ include "gesta.domain" . }}:7090
- name: GESTA_ADVERTISE
  value: $(GESTA_NODE_ID).{{ include "gesta.domain" . }}:7070
- name: GESTA_HTTP_ADVERTISE
  value: $(GESTA_NODE_ID).{{ include "gesta.domain" . }}:7080
{{- if eq .Values.discovery "none" }}
- name: GESTA_INITIAL_MEMBERS
  value: {{ include "gesta.initialMembers" . }}
{{- else }}
- name: GESTA_DISCOVER
  value: {{ include "gesta.discover" . }}
{{- end }}
- name: GESTA_DRAIN_TIMEOUT
  value: {{ .Values.drainSeconds }}s
{{- with .Values.zoneLabel }}
- name: GESTA_ZONE
  valueFrom:
    fieldRef:
      fieldPath: metadata.labels['{{ . }}']
{{- end }}
{{- if .Values.tls.secretName }}
- name: GESTA_TLS_CERT
  value: /etc/gesta-tls/tls.crt
- name: GESTA_TLS_KEY
  value: /etc/gesta-tls/tls.key
- name: GESTA_TLS_PEER_CA
  value: /etc/gesta-tls/ca.crt
{{- else }}
- name: GESTA_INSECURE
  value: "true"
{{- end }}
{{- if get .Values "adminTokenSecret" }}
- name: GESTA_ADMIN_TOKEN_FILE
  value: /etc/gesta-admin/token
{{- end }}
{{- if get .Values "resourceSecrets" }}
- name: GESTA_SECRETS
  value: /etc/gesta-secrets
{{- end }}
# Used by `kubectl exec … -- /gesta status`.
- name: GESTA_ADDR
  value: $(GESTA_NODE_ID).{{ include "gesta.domain" . }}:7070
{{- if .Values.tls.secretName }}
- name: GESTA_TLS_CA
  value: /etc/gesta-tls/ca.crt
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "gesta.probe" -}}
{{- $root := index . 0 -}}
httpGet:
  path: {{ index . 1 }}
  port: http
  {{- if $root.Values.tls.secretName }}
  scheme: HTTPS
  {{- end }}
{{- end }}

{{- define "gesta.identity" -}}
runAsNonRoot: true
{{- if not (get .Values "omitUserIDs") }}
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
{{- end }}
{{- end }}

{{/* The settings that the nodes share with the restore Job, whose volume must be usable by pod 0. */}}
{{- define "gesta.podSettings" -}}
securityContext:
  {{- include "gesta.identity" . | nindent 2 }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.affinity }}
affinity:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "gesta.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.persistence.storageClassName }}
storageClassName: {{ . }}
{{- end }}
resources:
  requests:
    storage: {{ .Values.persistence.size }}
{{- end }}

{{/* Values that an upgrade with --reuse-values can lack are read with get. */}}
{{- define "gesta.backupClaim" -}}
{{ get (get .Values "backup" | default dict) "claimName" }}
{{- end }}

{{/* Takes the root context, and whether the repository is mounted read-only. */}}
{{- define "gesta.backupMounts" -}}
{{- $root := index . 0 -}}
{{- if get $root.Values "resourceSecrets" }}
- name: secrets
  mountPath: /etc/gesta-secrets
  readOnly: true
{{- end }}
{{- if include "gesta.backupClaim" $root }}
- name: backup
  mountPath: /backup
  readOnly: {{ index . 1 }}
{{- end }}
{{- end }}

{{- define "gesta.backupVolumes" -}}
{{- with get .Values "resourceSecrets" }}
- name: secrets
  secret:
    secretName: {{ . }}
    defaultMode: 0440
{{- end }}
{{- with include "gesta.backupClaim" . }}
- name: backup
  persistentVolumeClaim:
    claimName: {{ . }}
{{- end }}
{{- end }}

apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "gesta.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "gesta.labels" . | nindent 4 }}
data:
  gesta.yaml: |
    # From "settings" in values.yaml.
    {{- with .Values.settings }}
    {{- toYaml . | nindent 4 }}
    {{- end }}

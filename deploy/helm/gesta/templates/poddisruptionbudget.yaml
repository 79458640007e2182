{{- if and .Values.podDisruptionBudget.enabled (gt (int .Values.replicas) 1) }}
# Evict one pod at a time to preserve the quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "gesta.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "gesta.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "gesta.selector" . | nindent 6 }}
{{- end }}

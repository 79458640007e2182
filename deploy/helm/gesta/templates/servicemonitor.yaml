{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "gesta.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "gesta.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  jobLabel: app.kubernetes.io/name # sets job="gesta", which deploy/prometheus/alerts.yaml expects
  # Select only the headless service, so that each pod is scraped once. The client service has the same labels.
  selector:
    matchLabels:
      {{- include "gesta.selector" . | nindent 6 }}
      gesta/service: peers
  endpoints:
    - port: http
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      {{- if .Values.tls.secretName }}
      scheme: https
      tlsConfig:
        serverName: {{ include "gesta.fullname" . }}.{{ .Release.Namespace }}.svc
        ca:
          secret:
            name: {{ .Values.tls.secretName }}
            key: ca.crt
      {{- end }}
{{- end }}

{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "gesta.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "gesta.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "gesta.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Peer traffic.
    - from:
        - podSelector:
            matchLabels:
              {{- include "gesta.selector" . | nindent 14 }}
      ports:
        - port: peer
        - port: grpc
        - port: http
    # Client traffic.
    - from:
        {{- toYaml (.Values.networkPolicy.from | default (list (dict "podSelector" dict))) | nindent 8 }}
      ports:
        - port: grpc
        - port: http
{{- end }}

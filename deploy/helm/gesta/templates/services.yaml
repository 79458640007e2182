apiVersion: v1
kind: Service
metadata:
  name: {{ include "gesta.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "gesta.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "gesta.selector" . | nindent 4 }}
  ports:
    - name: grpc
      port: 7070
      targetPort: grpc
      appProtocol: {{ if .Values.tls.secretName }}https{{ else }}kubernetes.io/h2c{{ end }}
    - name: http
      port: 7080
      targetPort: http
      appProtocol: {{ if .Values.tls.secretName }}https{{ else }}http{{ end }}
---
# Resolves pods even before they are ready, because they must find each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "gesta.peers" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "gesta.labels" . | nindent 4 }}
    gesta/service: peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "gesta.selector" . | nindent 4 }}
  ports:
    - name: gesta-peer # used in the SRV record name
      port: 7090
      targetPort: peer
    - name: grpc
      port: 7070
      targetPort: grpc
    - name: http
      port: 7080
      targetPort: http

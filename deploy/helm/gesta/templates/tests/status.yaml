# helm test: checks that a client can connect through the service.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "gesta.fullname" . }}-status
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: gesta
    app.kubernetes.io/instance: {{ .Release.Name }}
    app.kubernetes.io/component: test
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    {{- include "gesta.identity" . | nindent 4 }}
    seccompProfile:
      type: RuntimeDefault
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ . }}
    {{- end }}
  {{- end }}
  containers:
    - name: status
      image: {{ include "gesta.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args:
        - status
        - --addr={{ include "gesta.fullname" . }}.{{ .Release.Namespace }}.svc:7070
        {{- if .Values.tls.secretName }}
        - --tls-ca=/etc/gesta-tls/ca.crt
        {{- end }}
      resources:
        requests: {cpu: 50m, memory: 64Mi}
        limits: {memory: 256Mi}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
      {{- if .Values.tls.secretName }}
      volumeMounts:
        - name: tls
          mountPath: /etc/gesta-tls
          readOnly: true
  volumes:
    - name: tls
      secret:
        secretName: {{ .Values.tls.secretName }}
        defaultMode: 0440
        items:
          - {key: ca.crt, path: ca.crt}
      {{- end }}

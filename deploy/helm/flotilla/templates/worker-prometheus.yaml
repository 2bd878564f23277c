{{- if and (.Values.worker | default dict).enabled .Values.prometheus.monitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}-worker
  labels:
    {{- include "flotilla.worker.labels" . | nindent 4 }}
    {{- with .Values.prometheus.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # The job is `flotilla-worker`, so the brokers' alerts do not apply to it.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "flotilla.worker.selector" . | nindent 6 }}
      app.kubernetes.io/component: headless
  endpoints:
    - port: rest
      {{- if include "flotilla.secure" . }}
      scheme: https
      tlsConfig:
        # Prometheus connects to each pod's IP address, which is not in the certificate.
        serverName: {{ .Release.Name }}-worker.{{ .Release.Namespace }}.svc
        ca:
          secret:
            name: {{ include "flotilla.tlsSecret" . | quote }}
            key: ca.crt
      basicAuth:
        {{- range list "username" "password" }}
        {{ . }}:
          name: {{ $.Values.prometheus.secret | default (printf "%s-prometheus" $.Release.Name) | quote }}
          key: {{ . }}
        {{- end }}
      {{- end }}
      path: /metrics
      interval: {{ .Values.prometheus.interval }}
{{- end }}

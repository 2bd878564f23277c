{{- /* The name differs from the brokers', so that no selector of theirs matches a worker. */ -}}
{{- define "flotilla.worker.selector" -}}
app.kubernetes.io/name: flotilla-worker
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "flotilla.worker.labels" -}}
{{ include "flotilla.worker.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion }}
{{- end }}

{{- /* What the worker and its init container have in common. Values that an upgrade reuses may lack any key of `worker`. */ -}}
{{- define "flotilla.worker.container" -}}
image: {{ .Values.worker.image | default (print "flotilla-worker:" .Chart.AppVersion) }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
{{- if .Values.worker.resources }}
resources: {{- toYaml .Values.worker.resources | nindent 2 }}
{{- else if eq "small" (default "standard" .Values.size) }}
resources: { requests: { cpu: 100m, memory: 256Mi }, limits: { memory: 1Gi } }
{{- else }}
resources: { requests: { cpu: 500m, memory: 512Mi }, limits: { memory: 2Gi } }
{{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{- define "flotilla.worker.cluster" -}}
- name: POD_NAMESPACE
  valueFrom:
    fieldRef:
      fieldPath: metadata.namespace
- name: FLOTILLA_BOOTSTRAP
  value: {{ .Release.Name }}.$(POD_NAMESPACE).svc:9101
{{- if include "flotilla.secure" . }}
- name: FLOTILLA_CA
  value: /etc/flotilla/ca.crt
{{- end }}
{{- end }}

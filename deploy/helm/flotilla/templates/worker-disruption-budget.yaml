{{- if (.Values.worker | default dict).enabled }}
# The other workers take over the tasks of one that is evicted.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}-worker
  labels: {{- include "flotilla.worker.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "flotilla.worker.selector" . | nindent 6 }}
{{- end }}

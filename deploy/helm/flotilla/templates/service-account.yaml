{{- with (.Values.store | default dict).identity }}
{{- if $.Values.pod.serviceAccountName }}
{{- fail "store.identity creates a service account. Remove it, or pod.serviceAccountName." }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $.Release.Name }}
  labels: {{- include "flotilla.labels" $ | nindent 4 }}
  annotations: {{- toYaml . | nindent 4 }}
automountServiceAccountToken: false
{{- end }}

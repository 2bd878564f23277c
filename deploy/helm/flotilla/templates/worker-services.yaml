{{- if (.Values.worker | default dict).enabled }}
# Leads to any ready worker. Every worker answers for all connectors.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-worker
  labels: {{- include "flotilla.worker.labels" . | nindent 4 }}
spec:
  selector: {{- include "flotilla.worker.selector" . | nindent 4 }}
  ports:
    - name: rest
      port: 8083
      targetPort: rest
      appProtocol: tcp
---
# Gives each worker a DNS name before it is ready, because brokers call it as soon as it has joined its group.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-worker-headless
  labels:
    {{- include "flotilla.worker.labels" . | nindent 4 }}
    app.kubernetes.io/component: headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "flotilla.worker.selector" . | nindent 4 }}
  ports:
    - name: rest
      port: 8083
      targetPort: rest
      appProtocol: tcp
{{- end }}

{{- /*
Decides when the drain Job runs. `lookup` finds nothing during an installation, or under `helm template` and so under Argo CD.
A rollback runs the hooks that were rendered for the revision that it returns to, so its Job cannot depend on `lookup` either.
*/ -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if not $live }}
{{ include "flotilla.drain" (dict "root" . "events" "pre-upgrade,pre-rollback" "allowOffline" true) }}
{{- else }}
{{ include "flotilla.drain" (dict "root" . "events" "pre-rollback" "allowOffline" true) }}
{{- /* `kubectl scale` changes spec.replicas. The annotation still has the number of brokers that the last upgrade left. */}}
{{- $brokers := max $live.spec.replicas (dig "metadata" "annotations" "flotilla/replicas" "0" $live) }}
{{- if lt (int64 .Values.replicas) $brokers }}
---
{{ include "flotilla.drain" (dict "root" . "events" "pre-upgrade" "allowOffline" false) }}
{{- end }}
{{- end }}

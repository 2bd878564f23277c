{{- /* Takes `store`. These are variables, so that `flotilla backup verify` finds them inside a pod. */ -}}
{{- define "flotilla.storeVariables" -}}
{{- $url := .url | default (.claim | empty | ternary "" "file:///store") -}}
{{- if and (not $url) (or .backupInterval .secret .endpoint) -}}
{{- fail "The store has no place. Set store.url, or store.claim for a folder." -}}
{{- end -}}
{{- $ca := .caConfigMap | empty | ternary "" "/etc/flotilla-store/ca.crt" -}}
{{- range $name, $value := dict "URL" $url "ENDPOINT" .endpoint "REGION" .region "CA_LOCATION" $ca }}
{{- if $value }}
- name: FLOTILLA_REMOTE_STORAGE_{{ $name }}
  value: {{ $value | quote }}
{{- end }}
{{- end }}
{{- with .backupInterval }}
- name: FLOTILLA_BACKUP_INTERVAL_MS
  value: {{ . | quote }}
{{- end }}
{{- end }}

{{- define "notes.labels" -}}
app.kubernetes.io/instance: {{ .Release.Name }}
release: {{ .Release.Name }}
tier: application
{{- end }}

{{.Header}}
{{- template "issued" .}}

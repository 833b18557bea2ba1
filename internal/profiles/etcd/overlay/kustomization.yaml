{{.Header}}
{{.OverlayNote}}
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
{{template "namespace" .}}
resources:
  - ../../base
  - namespace.yaml
{{- if .Issuer.Name}}
  - certificates.yaml
{{- end}}
{{- if .Policy}}
  - networkpolicy.yaml
{{- end}}
{{- if .HasDNSServer}}
  - authority
{{- end}}
{{- if .Webhook}}
  - eviction-webhook
{{- end}}
{{- if .PerZone}}
{{- range .Pools}}
  - {{scalar .Dir}}
{{- end}}
{{- end}}
{{- if .Components}}
components:
{{- range .Components}}
  - {{scalar .}}
{{- end}}
{{- end}}
{{- if .Patches}}
patches:
{{.Patches}}
{{- end}}

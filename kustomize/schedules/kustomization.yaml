{{.Header}}
#
# The schedules and the monitor. quorate apply issues their tokens for the other clusters.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - shared.yaml
{{- range .Tasks}}
  - {{.Name}}.yaml
{{- end}}
{{- if .OwnProfile}}
configMapGenerator:
  - name: profile
    namespace: {{.Jobs}}
    files: [profile.yaml]
    options: {disableNameSuffixHash: true, labels: {{json .Labels}}}
{{- end}}

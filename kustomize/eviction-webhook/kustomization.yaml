{{.Header}}
#
# Admission webhook that coordinates the evictions of replicas with all other clusters.
# quorate apply issues its tokens and certificate into Secret {{.Credentials}}.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: {{scalar .Namespace}}
labels:
  - includeSelectors: true
    pairs:
      app.kubernetes.io/name: quorate-drain
      app.kubernetes.io/instance: {{scalar .Name}}
      app.kubernetes.io/component: {{scalar .Component}}
  - pairs:
      app.kubernetes.io/managed-by: quorate
resources:
  - deployment.yaml
  - rbac.yaml
  - webhook.yaml
{{- if .OwnProfile}}
configMapGenerator:
  - name: {{scalar .Object}}
    files: [profile.yaml]
    options: {disableNameSuffixHash: true}
{{- end}}

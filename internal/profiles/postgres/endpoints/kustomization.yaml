{{.Header}}
#
# The endpoints of cluster {{.Cluster}}: two proxies that pass connections through to the
# primary or to a standby, in whichever cluster it runs.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
{{- if .Policy}}
  - networkpolicy.yaml
{{- end}}
  - poddisruptionbudget.yaml
  - service.yaml
configMapGenerator:
  # The name has no hash suffix, because a restart would close all connections. run.sh reloads instead.
  - name: {{scalar .Proxy.Name}}
    files: [haproxy.cfg, run.sh]
    options:
      disableNameSuffixHash: true
      labels:
        app.kubernetes.io/name: haproxy
        app.kubernetes.io/instance: {{scalar .Name}}
        app.kubernetes.io/component: proxy
        app.kubernetes.io/managed-by: quorate

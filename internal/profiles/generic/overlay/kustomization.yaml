{{.Header}}
{{.OverlayNote}}
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
{{template "namespace" .}}
resources:
  - {{scalar .Base}}
{{- if not .BaseHasNamespace}}
  - namespace.yaml
{{- end}}
{{- if .Issuer.Name}}
  - certificates.yaml
{{- end}}
{{- if .Identity}}
  - identity.yaml
{{- end}}
{{- if .HasDNSServer}}
  - authority
{{- end}}
{{- if .Webhook}}
  - eviction-webhook
{{- end}}
{{- if or .Component .Components}}
components:
{{- if .Component}}
  - {{scalar .Component}}
{{- end}}
{{- range .Components}}
  - {{scalar .}}
{{- end}}
{{- end}}
patches:
{{- range .Pools}}
  - target:
      group: apps
      kind: StatefulSet
      name: {{scalar .NamePattern}}
    patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: {{scalar .Name}}
      spec:
        replicas: {{.Replicas}}
{{- if or .Container $.DNSServers}}
        template:
          spec:
{{- if $.DNSServers}}
            # The replicas query the zone's authoritative DNS server directly, so kube-system needs
            # no changes. That server receives all of the pod's queries and must forward names
            # outside the zone to the cluster DNS.
            dnsPolicy: None
            dnsConfig:
              nameservers:
{{- range $.DNSServers}}
                - {{scalar .}}
{{- end}}
              # Taken from the base if set there, otherwise the kubelet's defaults for cluster
              # domain {{$.KubeDomain}}. Names that contain a dot are first tried as absolute names.
              searches:
{{- range .Searches}}
                - {{scalar .}}
{{- end}}
              options:
{{- range .Options}}
                - name: {{scalar .Name}}
{{- if .Value}}
                  value: {{scalar .Value}}
{{- end}}
{{- end}}
{{- end}}
{{- end}}
{{- if .Container}}
            containers:
              - name: {{scalar .Container}}
                image: {{scalar $.Image}}
{{- end}}
{{- if $.Expansion}}
  - target:
      group: apps
      kind: StatefulSet
      name: {{scalar .NamePattern}}
    path: spread.yaml
{{- end}}
{{- end}}
{{- if .Patches}}
{{.Patches}}
{{- end}}

{{.Header}}
#
# Authoritative DNS server for zone {{.Zone}} in cluster {{.Cluster}}: two replicas of
# quorate's DNS server, which watch the database pods in all clusters. A CoreDNS sidecar
# in front of each forwards names outside the zone to the cluster DNS. This directory is
# included by the parent overlay and changes nothing in kube-system.
#
# The server needs credentials for the other clusters in Secret {{.Credentials}}. quorate
# apply creates them, and the server renews them automatically. Until they exist, queries
# for other clusters return SERVFAIL, never NXDOMAIN.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: {{scalar .Namespace}}
resources:
  - deployment.yaml
  - networkpolicy.yaml
  - poddisruptionbudget.yaml
  - role.yaml
  - rolebinding.yaml
  - service.yaml
  - serviceaccount.yaml
configMapGenerator:
  - name: {{scalar .Object}}
    files:
      - Corefile
      - topology.yaml
    options:
      # No hash suffix: a pod annotation tracks the relevant changes instead, so that a new
      # database image does not restart the DNS servers.
      disableNameSuffixHash: true
      labels:
        app.kubernetes.io/name: quorate-dns
        app.kubernetes.io/instance: {{scalar .Name}}
        app.kubernetes.io/component: {{scalar .Component}}
        app.kubernetes.io/managed-by: quorate

{{.Header}}
#
# Identity that the DNS servers of other clusters use to access this cluster.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{scalar .Object}}
  namespace: {{scalar .Namespace}}
  labels:
    app.kubernetes.io/name: quorate-dns
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: {{scalar .Component}}
    app.kubernetes.io/managed-by: quorate
automountServiceAccountToken: false
---
{{.Header}}
#
# Identity of the DNS server pods in this cluster.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{scalar .PodAccount}}
  namespace: {{scalar .Namespace}}
  labels:
    app.kubernetes.io/name: quorate-dns
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: {{scalar .Component}}
    app.kubernetes.io/managed-by: quorate
# The Deployment mounts a token only in the container that needs it.
automountServiceAccountToken: false

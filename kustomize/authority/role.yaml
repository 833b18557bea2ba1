{{.Header}}
#
# Permissions in this cluster for the DNS servers of all clusters.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{scalar .Object}}
  namespace: {{scalar .Namespace}}
  labels:
    app.kubernetes.io/name: quorate-dns
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: {{scalar .Component}}
    app.kubernetes.io/managed-by: quorate
rules:
  # Read pod addresses.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
  # Read the state ConfigMap, which maps the seed DNS names to replicas.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{scalar .StateConfigMap}}]
    verbs: [get, list, watch]
  # Renew its own token before it expires. Deleting the ServiceAccount revokes all of its
  # tokens.
  - apiGroups: [""]
    resources: [serviceaccounts/token]
    resourceNames: [{{scalar .Object}}]
    verbs: [create]
---
{{.Header}}
#
# Additional permissions for the local DNS server pods: store renewed tokens and the last
# known records of all clusters for use by new pods. Tokens with these permissions never
# leave this cluster.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{scalar .PodAccount}}
  namespace: {{scalar .Namespace}}
  labels:
    app.kubernetes.io/name: quorate-dns
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: {{scalar .Component}}
    app.kubernetes.io/managed-by: quorate
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{scalar .Credentials}}]
    verbs: [get, patch]
{{- if .LoadBalancerRole}}
---
{{.Header}}
#
# Lets the DNS servers of other clusters read the addresses of the replicas' load balancers.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{scalar .LoadBalancerRole}}
  namespace: {{scalar .Namespace}}
  labels:
    app.kubernetes.io/name: quorate-dns
    app.kubernetes.io/instance: {{scalar .Name}}
    app.kubernetes.io/component: {{scalar .Component}}
    app.kubernetes.io/managed-by: quorate
rules:
  - apiGroups: [""]
    resources: [services]
    verbs: [get, list, watch]
{{- end}}

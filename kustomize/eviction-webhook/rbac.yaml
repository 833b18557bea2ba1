{{.Header}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{scalar .Object}}
---
# What the webhooks of all clusters may do here.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{scalar .Object}}
rules:
  - {apiGroups: [apps], resources: [statefulsets, controllerrevisions], verbs: [list]}
  - {apiGroups: [""], resources: [pods, persistentvolumeclaims{{if .LoadBalancers}}, services{{end}}], verbs: [list]}
  - {apiGroups: [""], resources: [pods], verbs: [watch]}
  - {apiGroups: [""], resources: [configmaps], verbs: [get]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets/status], verbs: [update]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [{{scalar .StateConfigMap}}], verbs: [get, update]}
{{- if .GeneratedSecret}}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{scalar .GeneratedSecret}}], verbs: [get]}
{{- end}}
{{- range .Subresources}}
  - apiGroups: [""]
    resources: [{{.}}]
    verbs: [get, create]
    resourceNames:
{{- range $.Pods}}
      - {{scalar .}}
{{- end}}
{{- end}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{scalar .Object}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{scalar .Object}}}
subjects:
  - {kind: ServiceAccount, name: {{scalar .Object}}, namespace: {{scalar .Namespace}}}
{{- range .Accounts}}
  - {kind: ServiceAccount, name: {{scalar .}}, namespace: {{scalar $.Namespace}}}
{{- end}}
---
# The cluster's identity, the nodes' availability zones, and whether the webhook is still registered.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{scalar .Global}}
rules:
  - {apiGroups: [""], resources: [namespaces], resourceNames: [kube-system, {{scalar .Namespace}}], verbs: [get]}
  - {apiGroups: [""], resources: [nodes], verbs: [list]}
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [{{scalar .Global}}]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{scalar .Global}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{scalar .Global}}}
subjects:
  - {kind: ServiceAccount, name: {{scalar .Object}}, namespace: {{scalar .Namespace}}}
{{- range .Accounts}}
  - {kind: ServiceAccount, name: {{scalar .}}, namespace: {{scalar $.Namespace}}}
{{- end}}
---
# What only this cluster's webhook may do. The evicted name is that of no pod.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{scalar (print .Object "-pod")}}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [get]}
  - {apiGroups: [""], resources: [pods/eviction], resourceNames: [{{scalar .Probe}}], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{scalar .Credentials}}], verbs: [get, patch]}
{{- if .CertificateSecret}}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{scalar .CertificateSecret}}], verbs: [get]}
{{- end}}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{scalar .Status}}], verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{scalar (print .Object "-pod")}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{scalar (print .Object "-pod")}}}
subjects:
  - {kind: ServiceAccount, name: {{scalar .Object}}, namespace: {{scalar .Namespace}}}
{{- range .Accounts}}
---
# Another cluster's webhook, which renews its own token. Deleting the ServiceAccount revokes it.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{scalar .}}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{scalar .}}
rules:
  - {apiGroups: [""], resources: [serviceaccounts/token], resourceNames: [{{scalar .}}], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{scalar .}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{scalar .}}}
subjects:
  - {kind: ServiceAccount, name: {{scalar .}}, namespace: {{scalar $.Namespace}}}
{{- end}}

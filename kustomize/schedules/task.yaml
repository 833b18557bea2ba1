{{.Header}}
{{if .Cron}}{{template "cronJob" .}}{{else}}{{template "monitor" .}}{{end}}
---
# The results of the Jobs, and when the tokens expire.
{{template "object" list . "v1" "ConfigMap" .Jobs (object .Name)}}
---
{{template "object" list . "v1" "ServiceAccount" .Jobs (object .Name)}}
---
{{template "sharedRoles" .}}
{{- template "ownRoles" .}}
{{- range .Peers}}
{{- $account := peer $.Name .}}
---
# The account of the token that {{.}} holds, which can renew itself. Deleting the ServiceAccount revokes it.
{{template "object" list $ "v1" "ServiceAccount" $.Jobs $account}}
automountServiceAccountToken: false
---
{{template "object" list $ "rbac.authorization.k8s.io/v1" "Role" $.Jobs $account}}
rules:
  - {apiGroups: [""], resources: [serviceaccounts/token], resourceNames: [{{$account}}], verbs: [create]}
---
{{template "object" list $ "rbac.authorization.k8s.io/v1" "RoleBinding" $.Jobs $account}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{$account}}}
subjects:
  - {kind: ServiceAccount, name: {{$account}}, namespace: {{$.Jobs}}}
{{- end}}

{{.Header}}
apiVersion: v1
kind: Namespace
metadata:
  name: {{.Jobs}}
  labels:
    app.kubernetes.io/instance: {{json .Deployment}}
    app.kubernetes.io/managed-by: quorate
    pod-security.kubernetes.io/enforce: restricted
---
# The cluster's identity, and the nodes' availability zones. A new schedule or cluster does not change this binding.
{{template "clusterRoleBinding" list . (clusterScoped .Deployment "")}}
  - {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:serviceaccounts:{{.Jobs}}"}
---
{{template "object" list . "rbac.authorization.k8s.io/v1" "ClusterRole" "" (clusterScoped .Deployment "")}}
rules:
  - {apiGroups: [""], resources: [namespaces], resourceNames: [kube-system, {{json .Database}}], verbs: [get]}
  - {apiGroups: [""], resources: [nodes], verbs: [list]}
  # The API server's addresses, for the drill api-loss.
  - {apiGroups: [""], resources: [services], resourceNames: [kubernetes], verbs: [get]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], resourceNames: [kubernetes], verbs: [get]}
{{- if .HasPolicies}}
---
# RBAC cannot limit a task to the keys that hold its results. A failure drill may patch the StatefulSets anyway.
{{template "object" list . "admissionregistration.k8s.io/v1" "ValidatingAdmissionPolicy" "" (clusterScoped .Deployment "")}}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [configmaps], resourceNames: [{{.State}}]}
  matchConditions:
    - name: schedules
      expression: >-
        request.userInfo.username.startsWith('system:serviceaccount:{{.Jobs}}:') && request.namespace == '{{.Database}}' &&
        !authorizer.group('apps').resource('statefulsets').namespace(request.namespace).check('patch').allowed()
  validations:
    - message: a schedule may only record its results in the state ConfigMap
      expression: >-
        object.?binaryData == oldObject.?binaryData && object.?immutable == oldObject.?immutable &&
        object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences &&
        object.metadata.?finalizers == oldObject.metadata.?finalizers &&
        [object.data, oldObject.data].all(data, data.all(key, object.data[?key] == oldObject.data[?key] || key in
        ['backups.json', 'changes.json', 'epoch.json', 'restore-drills.json', 'runs.json', 'schedules.json', 'trust.json']))
---
{{template "object" list . "admissionregistration.k8s.io/v1" "ValidatingAdmissionPolicyBinding" "" (clusterScoped .Deployment "")}}
spec:
  policyName: {{clusterScoped .Deployment ""}}
  validationActions: [Deny]
{{- end}}
{{- with .RestoreDrills}}
{{- $name := clusterScoped $.Deployment ".restore"}}
---
# Restore drills create their pods here, where there are no credentials to mount.
apiVersion: v1
kind: Namespace
metadata:
  name: {{$.Scratch}}
  labels:
    app.kubernetes.io/instance: {{json $.Deployment}}
    app.kubernetes.io/managed-by: quorate
    pod-security.kubernetes.io/enforce: baseline
---
# Lets a restore drill find its PV{{if $.HasPolicies}}, and delete it even if the StorageClass retains volumes{{end}}.
{{template "clusterRoleBinding" list $ $name}}
{{- range .}}
  - {kind: ServiceAccount, name: {{object .}}, namespace: {{$.Jobs}}}
{{- end}}
---
{{template "object" list $ "rbac.authorization.k8s.io/v1" "ClusterRole" "" $name}}
rules:
  - {apiGroups: [""], resources: [persistentvolumes], verbs: [get{{if $.HasPolicies}}, patch{{end}}]}
{{- if $.HasPolicies}}
---
# RBAC cannot limit that permission to the drills' own PVs.
{{template "object" list $ "admissionregistration.k8s.io/v1" "ValidatingAdmissionPolicy" "" $name}}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [persistentvolumes]}
  matchConditions:
    - name: schedules
      expression: request.userInfo.username.startsWith('system:serviceaccount:{{$.Jobs}}:')
  validations:
    - message: a restore drill may change only its own PV
      expression: >-
        request.operation == 'UPDATE' && has(oldObject.spec.claimRef) && has(object.spec.claimRef) &&
        object.spec.claimRef == oldObject.spec.claimRef && oldObject.spec.claimRef.name.startsWith('quorate-copy-') &&
        oldObject.spec.claimRef.__namespace__ in ['{{$.Scratch}}', '{{$.Database}}']
---
{{template "object" list $ "admissionregistration.k8s.io/v1" "ValidatingAdmissionPolicyBinding" "" $name}}
spec:
  policyName: {{$name}}
  validationActions: [Deny]
{{- end}}
{{- end}}

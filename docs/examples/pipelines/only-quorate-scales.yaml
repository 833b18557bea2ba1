# Rejects a sync that would create or scale a StatefulSet in the namespace bank, or change its rolling-update partition. The sync then fails
# instead of terminating replicas. Apply this policy to every cluster (Kubernetes 1.30 or later). It recognises Argo CD and Flux by their field
# managers, so it prevents accidents and is not access control.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: bank-only-quorate-scales}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: bank}}
    resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [statefulsets]}]
  matchConditions:
    - name: gitops-controller
      expression: request.?options.?fieldManager.orValue('').matches('^(argocd-.*|kustomize-controller)$')
    - name: not-a-dry-run # quorate predicts a sync with a dry run under the controller's field manager
      expression: "!request.?dryRun.orValue(false)"
  validations:
    - expression: >-
        oldObject != null && object.spec.replicas == oldObject.spec.replicas &&
        object.spec.updateStrategy.?rollingUpdate.?partition.orValue(0) == oldObject.spec.updateStrategy.?rollingUpdate.?partition.orValue(0)
      message: only quorate may create or scale this StatefulSet, or change its partition; run `quorate plan` for the next step
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: bank-only-quorate-scales}
spec: {policyName: bank-only-quorate-scales, validationActions: [Deny]}

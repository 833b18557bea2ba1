# Restricts the user bank-planner, who has the permissions from `quorate rbac --mode plan`, to dry runs. Kubernetes authorises a dry run like a real
# write, so RBAC alone would also allow writes. Apply this policy to every cluster (Kubernetes 1.30 or later). quorate can still check its own
# permissions, because admission policies do not apply to access reviews.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: bank-planner-only-dry-runs}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules: [{apiGroups: ["*"], apiVersions: ["*"], operations: ["*"], resources: ["*/*"]}]
  matchConditions: [{name: bank-planner, expression: request.userInfo.username == 'bank-planner'}]
  validations: [{expression: "has(request.dryRun) && request.dryRun", message: only dry runs are allowed}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: bank-planner-only-dry-runs}
spec: {policyName: bank-planner-only-dry-runs, validationActions: [Deny]}

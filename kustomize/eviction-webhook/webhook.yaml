{{.Header}}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: {{scalar .Global}}
webhooks:
  - name: evictions.quorate.dev
    admissionReviewVersions: [v1]
    sideEffects: NoneOnDryRun
    failurePolicy: {{.FailurePolicy}}
    timeoutSeconds: 25
    # quorate apply adds the caBundle and the path.
    clientConfig:
      service: {name: {{scalar .Object}}, namespace: {{scalar .Namespace}}, port: 443}
    rules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods/eviction], scope: Namespaced}
    # An eviction lacks its pod's labels, so the replicas are selected by name. There is no namespaceSelector, because AKS rewrites it.
    matchConditions:
      - name: replicas
        expression: {{scalar .Match}}
---
apiVersion: v1
kind: Service
metadata:
  name: {{scalar .Object}}
spec:
  ports:
    - {name: https, port: 443, protocol: TCP, targetPort: https}
---
# The pods report here, for quorate status.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{scalar .Status}}

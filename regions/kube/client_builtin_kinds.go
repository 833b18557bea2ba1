package kube

import (
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// wellKnownKinds are kinds that every API server serves. All have been stable since Kubernetes 1.25 or earlier, and cannot be removed
// within a major version (Kubernetes deprecation policy, rule 1). They skip discovery, which takes two round trips and has large
// responses.
var wellKnownKinds = map[schema.GroupVersionKind]restResource{ //nolint:gochecknoglobals // constant
	{Version: "v1", Kind: "Namespace"}:                                               {"namespaces", false},
	{Version: "v1", Kind: "ConfigMap"}:                                               {"configmaps", true},
	{Version: "v1", Kind: "Secret"}:                                                  {"secrets", true},
	{Version: "v1", Kind: "Service"}:                                                 {"services", true},
	{Version: "v1", Kind: "ServiceAccount"}:                                          {"serviceaccounts", true},
	{Version: "v1", Kind: "PersistentVolumeClaim"}:                                   {"persistentvolumeclaims", true},
	{Group: "apps", Version: "v1", Kind: "StatefulSet"}:                              {"statefulsets", true},
	{Group: "apps", Version: "v1", Kind: "Deployment"}:                               {"deployments", true},
	{Group: "apps", Version: "v1", Kind: "DaemonSet"}:                                {"daemonsets", true},
	{Group: "batch", Version: "v1", Kind: "Job"}:                                     {"jobs", true},
	{Group: "batch", Version: "v1", Kind: "CronJob"}:                                 {"cronjobs", true},
	{Group: "policy", Version: "v1", Kind: "PodDisruptionBudget"}:                    {"poddisruptionbudgets", true},
	{Group: "networking.k8s.io", Version: "v1", Kind: "NetworkPolicy"}:               {"networkpolicies", true},
	{Group: "networking.k8s.io", Version: "v1", Kind: "Ingress"}:                     {"ingresses", true},
	{Group: "rbac.authorization.k8s.io", Version: "v1", Kind: "Role"}:                {"roles", true},
	{Group: "rbac.authorization.k8s.io", Version: "v1", Kind: "RoleBinding"}:         {"rolebindings", true},
	{Group: "rbac.authorization.k8s.io", Version: "v1", Kind: "ClusterRole"}:         {"clusterroles", false},
	{Group: "rbac.authorization.k8s.io", Version: "v1", Kind: "ClusterRoleBinding"}:  {"clusterrolebindings", false},
	{Group: "storage.k8s.io", Version: "v1", Kind: "StorageClass"}:                   {"storageclasses", false},
	{Group: "scheduling.k8s.io", Version: "v1", Kind: "PriorityClass"}:               {"priorityclasses", false},
	{Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition"}: {"customresourcedefinitions", false},
	{Group: "autoscaling", Version: "v2", Kind: "HorizontalPodAutoscaler"}:           {"horizontalpodautoscalers", true},

	{Group: "admissionregistration.k8s.io", Version: "v1", Kind: "ValidatingWebhookConfiguration"}: {
		"validatingwebhookconfigurations", false,
	},
}

type restResource struct {
	resource   string // plural
	namespaced bool
}

// wellKnownMapping returns nil for a kind that requires discovery.
func wellKnownMapping(kind schema.GroupVersionKind) *meta.RESTMapping {
	found, known := wellKnownKinds[kind]
	if !known {
		return nil
	}
	scope := meta.RESTScopeRoot
	if found.namespaced {
		scope = meta.RESTScopeNamespace
	}
	return &meta.RESTMapping{Resource: kind.GroupVersion().WithResource(found.resource), GroupVersionKind: kind, Scope: scope}
}

package access

import (
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/schedules"
)

func (b *requirementsBuilder) addWebhookReads() {
	if !b.cluster.Webhook {
		return
	}
	const reason = "to read the status of the eviction webhook"
	name := regions.EvictionWebhookName(b.cluster.Deployment)
	b.addNamespaced(reason, appsGroup, "deployments", name, "get")
	b.addNamespaced(reason, coreGroup, "serviceaccounts", name, "get")
	b.addNamespaced(reason, coreGroup, "configmaps", drains.StatusName(b.cluster.Deployment), "get")
	b.addVerbs("to detect revoked tokens of the eviction webhook", true, coreGroup, "serviceaccounts", b.cluster.Namespace, "", "list")
}

func (b *requirementsBuilder) addWebhookSecretAccess(optional bool, verbs ...string) {
	if b.cluster.Webhook {
		b.addVerbs("to manage the eviction webhook's credentials", optional, coreGroup, "secrets", b.cluster.Namespace,
			drains.SecretName(b.cluster.Deployment), verbs...)
	}
}

// isWithheldFromPlans reports whether a user who only plans goes without a permission that a Role of the overlay grants.
func (b *requirementsBuilder) isWithheldFromPlans(role regions.ObjectRef, group, resource string) bool {
	return group == coreGroup && (resource == "secrets" || resource == "serviceaccounts/token") ||
		drains.IsObject(b.cluster.Deployment, role) || schedules.IsObject(b.cluster.Deployment, role)
}

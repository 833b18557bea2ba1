package kube

import (
	"context"
	"maps"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/schedules"
)

// The DNS server, the eviction webhook and each task hold tokens for the other clusters. The functions for the DNS server's tokens act on
// those of another holder if the scope comes from forWebhook or forTask. The overlay has all objects of these, except their Secret.

func (s Scope) forWebhook() Scope {
	s.DNSServer, s.isWebhook = s.Webhook, true
	return s
}

func (s Scope) forTask(name string) Scope {
	s.DNSServer, s.Namespace, s.task = s.Schedules, schedules.Namespace(s.Deployment), name
	return s
}

// forHolder selects the task or, if that is empty, the webhook.
func (s Scope) forHolder(task string) Scope {
	if task == "" {
		return s.forWebhook()
	}
	return s.forTask(task)
}

func (s Scope) isInOverlay() bool { return s.isWebhook || s.task != "" }

// serverName returns the name of the holder's workload and ServiceAccount.
func (s Scope) serverName() string {
	switch {
	case s.isWebhook:
		return regions.EvictionWebhookName(s.Deployment)
	case s.task != "":
		return schedules.ObjectName(s.task)
	}
	return regions.DNSServerName(s.Deployment)
}

func (s Scope) credentialsSecret() string {
	switch {
	case s.isWebhook:
		return drains.SecretName(s.Deployment)
	case s.task != "":
		return s.serverName()
	}
	return regions.CredentialsSecretName(s.Deployment)
}

func (s Scope) credentialsConfigMap() string {
	if s.isWebhook {
		return drains.StatusName(s.Deployment)
	}
	return s.credentialsSecret()
}

func (s Scope) serverLabels() map[string]string {
	labels := dnsServerLabels(s.Deployment)
	switch {
	case s.isWebhook:
		labels[appNameLabel], labels[componentLabel] = "quorate-drain", regions.EvictionWebhookComponent
	case s.task != "":
		labels[appNameLabel], labels[componentLabel] = "quorate-"+schedules.Component, schedules.Component
	}
	return labels
}

// IssuePeerToken is IssueToken for a task of the cluster holder or, if task is empty, for its webhook.
func (s credentialStore) IssuePeerToken(ctx context.Context, scope Scope, task, holder string, endpoint Endpoint) (TokenGrant, error) {
	scope.Holder = holder
	grant, err := s.IssueToken(ctx, scope.forHolder(task), endpoint)
	if err == nil && task != "" { // whose peers share no account
		_, grant.Account = serviceAccountFromToken(grant.token.value)
	}
	return grant, err
}

// StorePeerTokens stores the grants of IssuePeerToken. It keeps the tokens for clusters outside the scope, because their holder follows the
// recorded topology, which may still have them.
func (s credentialStore) StorePeerTokens(ctx context.Context, scope Scope, task string, grants []TokenGrant) error {
	scope = scope.forHolder(task)
	current, err := s.readCredentials(ctx, scope)
	if err != nil {
		return err
	}
	watches := map[string]Endpoint{}
	for cluster, entry := range current.kubeconfigEntries {
		watches[cluster] = endpointFromKubeconfig(entry)
	}
	maps.Copy(watches, scope.DNSServer.Watches)
	scope.DNSServer = &DNSServerScope{Watches: watches, Now: scope.DNSServer.Now}
	return s.StoreGrants(ctx, scope, grants)
}

// ensureOwnedSecret creates the holder's Secret, empty, with its ServiceAccount as the owner. OpenShift enables the admission plugin
// OwnerReferencesPermissionEnforcement, with which only a user who may delete the Secret could add the owner later.
func (s credentialStore) ensureOwnedSecret(ctx context.Context, scope Scope) error {
	secret, err := s.getCredentialsSecret(ctx, scope)
	if err != nil || secret.Name != "" {
		return err
	}
	owner, err := s.getServiceAccount(ctx, scope.Namespace, scope.serverName())
	if owner == nil {
		return err
	}
	t, err := s.resolveObject(ctx, map[string]any{"apiVersion": "v1", "kind": "Secret", "metadata": map[string]any{
		"name": scope.credentialsSecret(), "namespace": scope.Namespace, "ownerReferences": []any{
			map[string]any{"apiVersion": "v1", "kind": "ServiceAccount", "name": owner.Name, "uid": string(owner.UID)},
		},
	}}, "")
	if err == nil {
		_, err = s.serverSideApply(ctx, t, t.object, metav1.ApplyOptions{FieldManager: managerWebhook})
	}
	return err
}

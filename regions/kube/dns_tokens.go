package kube

import (
	"context"
	"errors"
	"fmt"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/schedules"
)

// requestedTokenLifetime may be shortened by the API server (kube-apiserver --service-account-max-token-expiration).
const requestedTokenLifetime = 90 * 24 * time.Hour

// TokenGrant is a ServiceAccount token with which a DNS server watches one cluster. The token never appears in logs, errors or encodings.
type TokenGrant struct {
	Cluster string // the cluster that the token is valid for
	Account string // UID of the ServiceAccount
	// Issued and Expires use the clock of that cluster's API server.
	Issued, Expires time.Time
	endpoint        Endpoint
	token           *secretToken
}

// secretToken hides a token from fmt, which does not follow nested pointers.
type secretToken struct{ value []byte }

// IssueToken requests a token for the DNS server's ServiceAccount in this cluster (TokenRequest, KEP-1205). Deleting the ServiceAccount
// revokes the token. endpoint is where the token's user reaches this cluster.
func (s credentialStore) IssueToken(ctx context.Context, scope Scope, endpoint Endpoint) (TokenGrant, error) {
	name, err := s.ensureTokenServiceAccount(ctx, scope, endpoint)
	if err != nil {
		return TokenGrant{}, err
	}
	// Read the UID first: if the ServiceAccount is recreated in between, the stale UID causes the token to be reissued.
	account, err := s.sharedAccountUID(ctx, scope)
	if err != nil {
		return TokenGrant{}, err
	}
	g, err := s.requestToken(ctx, scope.Namespace, name)
	switch {
	case apierrors.IsNotFound(err):
		return TokenGrant{}, fmt.Errorf("%w. To create the ServiceAccount, apply the overlay of %s first", err, s.name)
	case err != nil:
		return TokenGrant{}, err
	}
	g.Cluster, g.Account, g.endpoint = s.name, account, endpoint
	return g, nil
}

// ensureTokenServiceAccount returns the ServiceAccount to request a token for. If the scope has a Holder, it creates a per-cluster
// ServiceAccount. Otherwise, or if that is forbidden, it returns the shared one.
func (s credentialStore) ensureTokenServiceAccount(ctx context.Context, scope Scope, endpoint Endpoint) (string, error) {
	shared := regions.DNSServerName(scope.Deployment)
	if endpoint.Server == "" {
		return "", fmt.Errorf("cluster %s: cannot request a token for ServiceAccount/%s/%s: the API server address is unknown", s.name,
			scope.Namespace, shared)
	}
	if scope.isWebhook { // the overlay has the ServiceAccount
		return drains.QualifiedName(scope.Deployment, scope.Holder), nil
	}
	if scope.task != "" {
		return schedules.PeerAccount(scope.task, scope.Holder), nil
	}
	if scope.Holder == "" {
		return shared, nil
	}
	err := s.applyDNSServerObjects(ctx, scope, regions.PerClusterDNSAccountRBAC(scope.Deployment, scope.Namespace, scope.Holder))
	if apierrors.IsForbidden(err) {
		s.log.WarnContext(ctx, "the DNS server's token is issued for a ServiceAccount that all clusters share, so it cannot be revoked "+
			"for one cluster only. To use one ServiceAccount per cluster, grant the permissions that `quorate rbac --mode apply` prints",
			"cluster", s.name, "watcher", scope.Holder, "error", err)
		return shared, nil
	}
	return regions.PerClusterDNSAccount(scope.Deployment, scope.Holder), err
}

func (s credentialStore) requestToken(ctx context.Context, namespace, name string) (TokenGrant, error) {
	seconds := int64(requestedTokenLifetime / time.Second)
	var response *authenticationv1.TokenRequest
	err := s.doRequest(ctx, fmt.Sprintf("request a token for ServiceAccount/%s/%s", namespace, name),
		func(ctx context.Context) (err error) {
			response, err = s.clientset.CoreV1().ServiceAccounts(namespace).CreateToken(ctx, name,
				&authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{ExpirationSeconds: &seconds}},
				metav1.CreateOptions{})
			return err
		})
	if err != nil {
		return TokenGrant{}, err
	}
	expires := response.Status.ExpirationTimestamp.Time
	if response.Spec.ExpirationSeconds != nil {
		seconds = *response.Spec.ExpirationSeconds
	}
	return TokenGrant{
		Issued: expires.Add(-time.Duration(seconds) * time.Second), Expires: expires, token: &secretToken{[]byte(response.Status.Token)},
	}, nil
}

// StoreGrants merges grants into the credentials Secret of this cluster's DNS server, and drops the tokens of clusters outside the scope.
// Concurrent calls are safe, because writes are conditional and retried. Only if two calls both create the Secret can tokens be lost, and
// those are then reissued. It returns a Conflict for a Secret that quorate did not write.
func (s credentialStore) StoreGrants(ctx context.Context, scope Scope, grants []TokenGrant) error {
	if scope.DNSServer == nil {
		return fmt.Errorf("internal error: quorate tried to store credentials for an in-cluster DNS server in %s, but the topology has "+
			"no such server. Report this bug in quorate", s.name)
	}
	if scope.isInOverlay() {
		if err := s.ensureOwnedSecret(ctx, scope); err != nil {
			return err
		}
	}
	backoff := wait.Backoff{Duration: 20 * time.Millisecond, Factor: 2, Jitter: 0.5, Steps: 10}
	var last error
	err := wait.ExponentialBackoffWithContext(ctx, backoff, func(ctx context.Context) (bool, error) {
		last = s.storeGrantsOnce(ctx, scope, grants)
		return !errors.Is(last, ErrObjectChanged), nil
	})
	if last == nil && err != nil {
		return s.classifyError(ctx, "store the DNS server's credentials", err)
	}
	return last
}

func (s credentialStore) storeGrantsOnce(ctx context.Context, scope Scope, grants []TokenGrant) error {
	current, err := s.readCredentials(ctx, scope)
	if err != nil {
		return err
	}
	if err := s.applyCredentials(ctx, scope, current, grants); err != nil {
		return err
	}
	s.enableMetadataPublishing(ctx, scope, current)
	return nil
}

// applyCredentials writes the merged credentials, or returns ErrObjectChanged if the Secret has changed since it was read.
func (s credentialStore) applyCredentials(ctx context.Context, scope Scope, current *credentialSet, grants []TokenGrant) error {
	current.mergeGrants(*scope.DNSServer, grants)
	object, err := current.toSecret(scope)
	if err != nil {
		return fmt.Errorf("cluster %s: %w", s.name, err)
	}
	t, err := s.resolveObject(ctx, object, "")
	if err != nil {
		return err
	}
	_, err = s.serverSideApply(ctx, t, t.object, metav1.ApplyOptions{FieldManager: ManagerQuorate, Force: current.writtenByQuorate})
	return s.classifyConflict(t.ref, err)
}

// enableMetadataPublishing lets the DNS server pods publish their token metadata, and publishes it for the first time. Failures are only
// logged.
func (s credentialStore) enableMetadataPublishing(ctx context.Context, scope Scope, current *credentialSet) {
	var err error
	if !scope.isInOverlay() { // the overlay has the Role
		err = s.applyDNSServerObjects(ctx, scope, regions.CredentialStatusRBAC(scope.Deployment, scope.Namespace))
	}
	if err == nil {
		err = s.publishTokenMetadata(ctx, scope, current, scope.DNSServer.Now())
	}
	if err != nil {
		s.log.InfoContext(ctx, "failed to publish credential metadata; users who cannot read Secrets will not see which credentials "+
			"this cluster has", "cluster", s.name,
			"error", err)
	}
}

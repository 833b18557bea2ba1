package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/regions"
)

const (
	// tokenCheckInterval is jittered by up to 100%, so that DNS server replicas rarely renew the same token.
	tokenCheckInterval = 30 * time.Second
	// renewalWarningInterval is how often a persistent renewal failure is logged.
	renewalWarningInterval = time.Hour
	// maxSecretWriteAttempts limits the retries after a conflict.
	maxSecretWriteAttempts = 3
)

// TokenRenewalScope selects the tokens to renew.
type TokenRenewalScope struct {
	Deployment string
	Namespace  string // of the Secret in the local cluster
	// Namespaces maps clusters to the namespace of their ServiceAccount. Tokens for other clusters are not renewed.
	Namespaces map[string]string
	Now        func() time.Time
	// Webhook selects the eviction webhook's Secret, and Task that of a task. All its tokens are renewed, whatever Namespaces has.
	Webhook bool
	Task    string
}

// TokenRenewer renews the tokens with which a cluster's DNS server watches the other clusters. Before half of a token's lifetime has
// passed, it uses the token to request the next one (TokenRequest), switches to that, and stores it in the local credentials Secret.
// Concurrent replicas are safe: writes are conditional, and a token is dropped if the Secret has one that is at least as new. A run
// issues the first token, and replaces an expired one.
type TokenRenewer struct {
	localCluster *Cluster
	mounted      *MountedCredentials
	scope        TokenRenewalScope
	log          *slog.Logger

	lastRead      *credentialSet
	lastPublished publishedTokenMetadata
	pending       map[string]TokenGrant // renewed but not stored yet
	lastWarning   map[string]time.Time
	failures      map[string]error // of each cluster's latest renewal
}

// NewTokenRenewer returns a renewer that updates the Secret in the local cluster and reaches the other clusters through mounted.
func NewTokenRenewer(localCluster *Cluster, mounted *MountedCredentials, scope TokenRenewalScope) *TokenRenewer {
	return &TokenRenewer{
		localCluster: localCluster, mounted: mounted, scope: scope, log: mounted.opts.Logger, pending: map[string]TokenGrant{},
		lastWarning: map[string]time.Time{}, failures: map[string]error{},
	}
}

// Run renews tokens until ctx is done. Failures are logged and retried.
func (r *TokenRenewer) Run(ctx context.Context) {
	wait.JitterUntilWithContext(ctx, func(ctx context.Context) {
		if err := r.RenewDueTokens(ctx); err != nil && ctx.Err() == nil {
			r.warnRateLimited("", "failed to renew the tokens for other clusters; run `quorate tokens renew`", err)
		}
	}, tokenCheckInterval, 1, true)
}

// RenewDueTokens renews and stores the tokens that are due. It logs a failure in another cluster, and leaves it to Rejection.
func (r *TokenRenewer) RenewDueTokens(ctx context.Context) error {
	current, err := r.localCluster.readCredentials(ctx, r.secretScope())
	if err != nil && r.lastRead == nil {
		return err
	}
	if err == nil {
		r.lastRead = current
		r.dropSupersededTokens(current)
	}
	clear(r.failures)
	for _, cluster := range slices.Sorted(maps.Keys(r.lastRead.metadata)) {
		r.renewTokenIfDue(ctx, cluster)
	}
	if err == nil && len(r.pending) > 0 {
		err = r.storePendingTokens(ctx)
	}
	if err == nil {
		r.publishMetadataIfStale(ctx)
	}
	return err
}

// Rejection returns why RenewDueTokens has not renewed a cluster's token. It returns nil if that cluster was unreachable.
func (r *TokenRenewer) Rejection(cluster string) error {
	if cause := r.failures[cluster]; cause != nil && !errors.As(cause, new(*Unreachable)) {
		return fmt.Errorf("cannot renew the token of %s for %s: %w", r.secretScope().serverName(), cluster, cause)
	}
	return nil
}

// publishMetadataIfStale publishes the token metadata if it has changed or is old. That fails harmlessly until a run has granted the
// permission.
func (r *TokenRenewer) publishMetadataIfStale(ctx context.Context) {
	now := r.scope.Now()
	if now.Sub(r.lastPublished.Seen) < metadataRepublishInterval && maps.Equal(r.lastPublished.Credentials, r.lastRead.metadata) {
		return
	}
	r.lastPublished = publishedTokenMetadata{Seen: now, Credentials: maps.Clone(r.lastRead.metadata)}
	if err := r.localCluster.publishTokenMetadata(ctx, r.secretScope(), r.lastRead, now); err != nil {
		r.log.Debug("failed to publish this cluster's credential metadata", "error", err)
	}
}

func (r *TokenRenewer) secretScope() Scope {
	return Scope{Deployment: r.scope.Deployment, Namespace: r.scope.Namespace, isWebhook: r.scope.Webhook, task: r.scope.Task}
}

// dropSupersededTokens drops pending tokens for which the Secret has an equally new token, a different ServiceAccount or no entry.
func (r *TokenRenewer) dropSupersededTokens(current *credentialSet) {
	maps.DeleteFunc(r.pending, func(cluster string, g TokenGrant) bool {
		metadata, exists := current.metadata[cluster]
		return !exists || !metadata.Issued.Before(g.Issued) || metadata.Account != g.Account
	})
}

// isRenewalDue reports whether less than three fifths of the lifetime remain. A plan renews at half, so it only has to act if this
// renewal failed.
func (r *TokenRenewer) isRenewalDue(issued, expires time.Time) bool {
	return expires.Sub(r.scope.Now()) < expires.Sub(issued)*3/5
}

func (r *TokenRenewer) renewTokenIfDue(ctx context.Context, cluster string) {
	metadata := r.lastRead.metadata[cluster]
	issued, expires := metadata.Issued, metadata.Expires
	if g, renewed := r.pending[cluster]; renewed {
		issued, expires = g.Issued, g.Expires
	}
	namespace, inScope := r.scope.Namespaces[cluster]
	if r.secretScope().isInOverlay() {
		namespace, inScope = parseTokenClaims(r.lastRead.tokens[cluster]).Namespace, true
	}
	if !inScope || r.lastRead.kubeconfigEntries[cluster] == nil || !r.isRenewalDue(issued, expires) {
		return
	}
	err := errors.New("the current token has expired")
	if expires.After(r.scope.Now()) {
		err = r.requestNextToken(ctx, cluster, namespace, metadata.Account)
	}
	if err != nil {
		r.failures[cluster] = err
		r.warnRateLimited(cluster, "failed to renew a cluster token; run `quorate tokens renew`", err)
		return
	}
	delete(r.lastWarning, cluster)
	r.log.Info("renewed a cluster token", "cluster", cluster, "expires", r.pending[cluster].Expires.UTC().Format(time.RFC3339))
}

func (r *TokenRenewer) requestNextToken(ctx context.Context, cluster, namespace, account string) error {
	r.mounted.Include(cluster)
	client, _, err := r.mounted.Cluster(cluster)
	if err != nil {
		return err
	}
	name, _ := serviceAccountFromToken(r.lastRead.tokens[cluster])
	g, err := client.requestToken(ctx, namespace, cmp.Or(name, regions.DNSServerName(r.scope.Deployment)))
	if err != nil {
		return err
	}
	g.Cluster, g.Account, g.endpoint = cluster, account, endpointFromKubeconfig(r.lastRead.kubeconfigEntries[cluster])
	r.pending[cluster] = g
	r.mounted.overrideToken(cluster, g.token)
	return nil
}

// storePendingTokens merges the pending tokens into the Secret.
func (r *TokenRenewer) storePendingTokens(ctx context.Context) error {
	for range maxSecretWriteAttempts {
		scope := r.secretScope()
		scope.DNSServer = &DNSServerScope{Watches: map[string]Endpoint{}, Now: r.scope.Now}
		for cluster, entry := range r.lastRead.kubeconfigEntries {
			scope.DNSServer.Watches[cluster] = endpointFromKubeconfig(entry)
		}
		err := r.localCluster.applyCredentials(ctx, scope, r.lastRead, slices.Collect(maps.Values(r.pending)))
		if err == nil {
			clear(r.pending)
			return nil
		}
		if !errors.Is(err, ErrObjectChanged) {
			return err
		}
		latest, err := r.localCluster.readCredentials(ctx, scope)
		if err != nil {
			return err
		}
		r.lastRead = latest
		if r.dropSupersededTokens(r.lastRead); len(r.pending) == 0 {
			return nil
		}
	}
	return fmt.Errorf("cluster %s: cannot update Secret/%s/%s: too many conflicts: %w", r.localCluster.name, r.scope.Namespace,
		r.secretScope().credentialsSecret(), ErrObjectChanged)
}

// warnRateLimited logs at most one warning per renewalWarningInterval for each cluster, or for "" if the failure is general.
func (r *TokenRenewer) warnRateLimited(cluster, text string, err error) {
	now := r.scope.Now()
	if last, warned := r.lastWarning[cluster]; warned && now.Sub(last) < renewalWarningInterval {
		return
	}
	r.lastWarning[cluster] = now
	r.log.Warn(text, "cluster", cluster, "error", err)
}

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
	// renewalEvery is jittered by up to 100%, so that DNS server replicas rarely renew the same token.
	renewalEvery = 30 * time.Second
	// renewalTold is how often a persistent renewal failure is logged.
	renewalTold = time.Hour
	// storeAttempts limits the retries after a conflict.
	storeAttempts = 3
)

// RenewalScope selects the tokens to renew.
type RenewalScope struct {
	Deployment string
	Namespace  string // of the Secret in the local cluster
	// Namespaces maps clusters to the namespace of their ServiceAccount. Tokens for other clusters are not renewed.
	Namespaces map[string]string
	Now        func() time.Time
}

// Renewal renews the tokens with which a cluster's DNS server watches the other clusters. Before half of a token's lifetime has passed,
// it uses the token to request the next one (TokenRequest), switches to that, and stores it in the local credentials Secret. Concurrent
// replicas are safe: writes are conditional, and a token is dropped if the Secret has one that is at least as new. A run issues the first
// token, and replaces an expired one.
type Renewal struct {
	own     *Cluster
	mounted *Mounted
	scope   RenewalScope
	log     *slog.Logger

	known   *credentials
	told    published
	pending map[string]Grant // renewed but not stored yet
	warned  map[string]time.Time
}

// NewRenewal returns a renewer that updates the Secret in the local cluster and reaches the other clusters through mounted.
func NewRenewal(own *Cluster, mounted *Mounted, scope RenewalScope) *Renewal {
	return &Renewal{
		own: own, mounted: mounted, scope: scope, log: mounted.opts.Logger, pending: map[string]Grant{}, warned: map[string]time.Time{},
	}
}

// Run renews tokens until ctx is done. Failures are logged and retried.
func (r *Renewal) Run(ctx context.Context) {
	wait.JitterUntilWithContext(ctx, func(ctx context.Context) {
		if err := r.Look(ctx); err != nil && ctx.Err() == nil {
			r.tell("", "failed to renew the tokens for other clusters; run quorate apply or quorate dns credentials to renew them", err)
		}
	}, renewalEvery, 1, true)
}

// Look renews and stores the tokens that are due. A failure in a remote cluster is only logged.
func (r *Renewal) Look(ctx context.Context) error {
	present, err := r.own.readCredentials(ctx, r.secretScope())
	if err != nil && r.known == nil {
		return err
	}
	if err == nil {
		r.known = present
		r.forget(present)
	}
	for _, cluster := range slices.Sorted(maps.Keys(r.known.notes)) {
		r.renew(ctx, cluster)
	}
	if err == nil && len(r.pending) > 0 {
		err = r.store(ctx)
	}
	if err == nil {
		r.publish(ctx)
	}
	return err
}

// publish publishes the token metadata if it has changed or is old. That fails harmlessly until a run has granted the permission.
func (r *Renewal) publish(ctx context.Context) {
	now := r.scope.Now()
	if now.Sub(r.told.Seen) < publishedEvery && maps.Equal(r.told.Credentials, r.known.notes) {
		return
	}
	r.told = published{Seen: now, Credentials: maps.Clone(r.known.notes)}
	if err := r.own.publish(ctx, r.secretScope(), r.known, now); err != nil {
		r.log.Debug("failed to publish this cluster's credential metadata", "error", err)
	}
}

func (r *Renewal) secretScope() Scope {
	return Scope{Deployment: r.scope.Deployment, Namespace: r.scope.Namespace}
}

// forget drops pending tokens for which the Secret has an equally new token, a different ServiceAccount or no entry.
func (r *Renewal) forget(present *credentials) {
	maps.DeleteFunc(r.pending, func(cluster string, g Grant) bool {
		note, noted := present.notes[cluster]
		return !noted || !note.Issued.Before(g.Issued) || note.Account != g.Account
	})
}

// due reports whether less than three fifths of the lifetime remain. A plan renews at half, so it only has to act if this renewal failed.
func (r *Renewal) due(issued, expires time.Time) bool {
	return expires.Sub(r.scope.Now()) < expires.Sub(issued)*3/5
}

func (r *Renewal) renew(ctx context.Context, cluster string) {
	note := r.known.notes[cluster]
	issued, expires := note.Issued, note.Expires
	if g, renewed := r.pending[cluster]; renewed {
		issued, expires = g.Issued, g.Expires
	}
	namespace, ours := r.scope.Namespaces[cluster]
	if !ours || r.known.entries[cluster] == nil || !r.due(issued, expires) {
		return
	}
	err := errors.New("the current token has expired")
	if expires.After(r.scope.Now()) {
		err = r.ask(ctx, cluster, namespace, note.Account)
	}
	if err != nil {
		r.tell(cluster, "failed to renew a cluster token; run quorate apply or quorate dns credentials to renew it", err)
		return
	}
	delete(r.warned, cluster)
	r.log.Info("renewed a cluster token", "cluster", cluster, "expires", r.pending[cluster].Expires.UTC().Format(time.RFC3339))
}

func (r *Renewal) ask(ctx context.Context, cluster, namespace, account string) error {
	client, _, err := r.mounted.Cluster(cluster)
	if err != nil {
		return err
	}
	name, _ := accountOf(r.known.tokens[cluster])
	g, err := client.requestToken(ctx, namespace, cmp.Or(name, regions.NameServerName(r.scope.Deployment)))
	if err != nil {
		return err
	}
	g.Cluster, g.Account, g.endpoint = cluster, account, endpointIn(r.known.entries[cluster])
	r.pending[cluster] = g
	r.mounted.use(cluster, g.token)
	return nil
}

// store merges the pending tokens into the Secret.
func (r *Renewal) store(ctx context.Context) error {
	for range storeAttempts {
		scope := r.secretScope()
		scope.Authority = &NameServerScope{Watches: map[string]Endpoint{}, Now: r.scope.Now}
		for cluster, entry := range r.known.entries {
			scope.Authority.Watches[cluster] = endpointIn(entry)
		}
		err := r.own.putCredentials(ctx, scope, r.known, slices.Collect(maps.Values(r.pending)))
		if err == nil {
			clear(r.pending)
			return nil
		}
		if !errors.Is(err, ErrChanged) {
			return err
		}
		latest, err := r.own.readCredentials(ctx, scope)
		if err != nil {
			return err
		}
		r.known = latest
		if r.forget(r.known); len(r.pending) == 0 {
			return nil
		}
	}
	return fmt.Errorf("cluster %s: cannot update Secret/%s/%s: too many conflicts: %w", r.own.name, r.scope.Namespace,
		regions.CredentialsName(r.scope.Deployment), ErrChanged)
}

// tell logs at most one warning per renewalWarningInterval for each cluster, or for "" if the failure is general.
func (r *Renewal) tell(cluster, text string, err error) {
	now := r.scope.Now()
	if last, before := r.warned[cluster]; before && now.Sub(last) < renewalTold {
		return
	}
	r.warned[cluster] = now
	r.log.Warn(text, "cluster", cluster, "error", err)
}

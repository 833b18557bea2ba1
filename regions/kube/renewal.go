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
	// renewalEvery is how often the tokens are looked at, plus a random time of up to as much again, so that the replicas
	// of one name server seldom renew the same token.
	renewalEvery = 30 * time.Second
	// renewalTold is how often it is logged again that a token cannot be renewed.
	renewalTold = time.Hour
	// storeAttempts is how often a write is tried if the Secret keeps changing.
	storeAttempts = 3
)

// RenewalScope says whose tokens are renewed.
type RenewalScope struct {
	Deployment string
	Namespace  string // of the Secret, in the own cluster
	// Namespaces are those of the ServiceAccounts, by cluster. A token for any other cluster is left alone.
	Namespaces map[string]string
	Now        func() time.Time
}

// Renewal keeps the tokens alive with which the name server of one cluster watches the others. While a token is valid, it
// asks the other API server for the next one (TokenRequest) before half of its lifetime is over, uses that from then on,
// and writes it to its own cluster's Secret, where a restart, the other replicas and a run find it. Several replicas may do
// so at once: a write fails if the Secret has changed since it was read, and is given up if the Secret then has a token
// that is as young. A run issues the first token, and another one if the last has expired.
type Renewal struct {
	own     *Cluster
	mounted *Mounted
	scope   RenewalScope
	log     *slog.Logger

	known   *credentials     // the Secret as last read
	told    published        // what was last published about it
	pending map[string]Grant // renewed, and not in the Secret yet
	warned  map[string]time.Time
}

// NewRenewal needs the own cluster, whose Secret it keeps up to date, and the ways into the others.
func NewRenewal(own *Cluster, mounted *Mounted, scope RenewalScope) *Renewal {
	return &Renewal{
		own: own, mounted: mounted, scope: scope, log: mounted.opts.Logger, pending: map[string]Grant{}, warned: map[string]time.Time{},
	}
}

// Run looks at the tokens until ctx is done. What fails is logged, and tried again.
func (r *Renewal) Run(ctx context.Context) {
	wait.JitterUntilWithContext(ctx, func(ctx context.Context) {
		if err := r.Look(ctx); err != nil && ctx.Err() == nil {
			r.tell("", "failed to renew the tokens for other clusters; run quorate apply or quorate dns credentials to renew them", err)
		}
	}, renewalEvery, 1, true)
}

// Look renews the tokens that are due now, and stores them. If a cluster refuses, that is logged.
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

// publish publishes what the Secret contains, if that has changed or was last published a while ago. The right to do so
// comes with the credentials that a run issues; without it nothing is published.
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

// forget drops the tokens that the Secret has got meanwhile, from this replica or from anybody else.
func (r *Renewal) forget(present *credentials) {
	maps.DeleteFunc(r.pending, func(cluster string, g Grant) bool {
		note, noted := present.notes[cluster]
		return !noted || !note.Issued.Before(g.Issued) || note.Account != g.Account
	})
}

// due tells whether less than three fifths of a token's lifetime is left. That is sooner than a plan renews it, which waits
// for half, so that a plan has something to say only if this failed.
func (r *Renewal) due(issued, expires time.Time) bool {
	return expires.Sub(r.scope.Now()) < expires.Sub(issued)*3/5
}

// renew asks one cluster for a new token if the present one is due.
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

// store writes the pending tokens, beside everything else that the Secret contains.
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

// tell logs a failure of one cluster, or of the whole, once in a while.
func (r *Renewal) tell(cluster, text string, err error) {
	now := r.scope.Now()
	if last, before := r.warned[cluster]; before && now.Sub(last) < renewalTold {
		return
	}
	r.warned[cluster] = now
	r.log.Warn(text, "cluster", cluster, "error", err)
}

package fleet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"quorate.dev/quorate/regions"
)

// simNameServer is the DNS server inside one simulated cluster.
type simNameServer struct {
	account string // UID of its ServiceAccount
	stands  bool   // its Deployment is available
	tokens  map[string]simToken
	silent  int
}

type simToken struct {
	account string
	issued  time.Time
}

const simLifetime = 90 * 24 * time.Hour

// installNameServer simulates the effect of applying one of the DNS server's objects.
func (c *cluster) installNameServer(ref regions.ObjectRef) {
	switch {
	case ref.Kind == "ServiceAccount" && c.nameServer.account == "":
		c.nameServer.account = "account-" + c.name
	case ref.Is("Deployment") && !c.nameServer.stands:
		c.after(c.some(c.opts.nameServerTime), func() { c.nameServer.stands = true })
	}
}

// nameServerState returns nil if the topology has no in-cluster DNS server.
func (c *cluster) nameServerState() *regions.NameServerState {
	if c.topology.NameServerInCluster() == nil {
		return nil
	}
	a := c.nameServer
	state := &regions.NameServerState{Account: a.account, Exists: a.account != "", Seen: true, Wanted: 2, Updated: 2, Total: 2}
	if a.stands {
		state.Ready = 2
	}
	for _, peer := range staying(c.Fleet) {
		if peer == c.name {
			continue
		}
		token, found := a.tokens[peer]
		k := regions.Credential{Cluster: peer, Account: token.account, Expires: token.issued.Add(simLifetime)}
		switch {
		case !found:
			k = regions.Credential{Cluster: peer, Due: regions.DueNever}
		case c.since(token.issued) > simLifetime/2:
			k.Due = "expires " + k.Expires.Format(time.RFC3339)
		}
		state.Credentials = append(state.Credentials, k)
	}
	return state
}

type credentialsPort struct{ *run }

// Issue requests a token from each peer, and stores those that it received.
func (p credentialsPort) Issue(ctx context.Context, cluster string, peers []string) error {
	got := map[string]simToken{}
	var failed error
	for _, peer := range peers {
		failed = errors.Join(failed, p.write(ctx, p.clusters[peer], "token", func() error {
			p.permitted(cluster, "token")
			if p.clusters[peer].nameServer.account == "" {
				p.violation("a token was requested in %s for a ServiceAccount that does not exist", peer)
			}
			got[peer] = simToken{p.clusters[peer].nameServer.account, p.now()}
			return nil
		}))
	}
	c := p.clusters[cluster]
	return errors.Join(failed, p.write(ctx, c, "credentials", func() error {
		p.permitted(cluster, "credentials")
		tokens := maps.Clone(c.nameServer.tokens)
		if tokens == nil {
			tokens = map[string]simToken{}
		}
		maps.Copy(tokens, got)
		c.nameServer.tokens = tokens
		c.touch()
		return nil
	}))
}

// Answers queries a cluster's DNS server, which must have read every cluster.
func (r *run) Answers(ctx context.Context, cluster string) error {
	if err := r.pause(ctx, time.Millisecond); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.clusters[cluster]
	switch {
	case r.dead:
		return errCrash
	case c.silent:
		return c.unreachable()
	case !c.nameServer.stands:
		return errors.New("no replica is ready")
	case c.nameServer.silent > 0:
		c.nameServer.silent--
		return errors.New("i/o timeout")
	}
	for _, peer := range staying(r.Fleet) {
		if peer != cluster && c.nameServer.tokens[peer].account != r.clusters[peer].nameServer.account {
			return fmt.Errorf("the DNS server has not read cluster %s yet", peer)
		}
	}
	return nil
}

// named checks that every in-cluster DNS server is running and can watch the other clusters before an installation starts its first
// replica.
func (r *run) named(op string) {
	if r.topology.NameServerInCluster() == nil || r.database.initialised {
		return
	}
	for _, name := range r.names() {
		if c := r.clusters[name]; !c.nameServer.stands || len(c.nameServer.tokens) != len(r.names())-1 {
			r.violation("%s while the DNS server in %s was not running or lacked tokens (it had %d)", op, name, len(c.nameServer.tokens))
		}
	}
}

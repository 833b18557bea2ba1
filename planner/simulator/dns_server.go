package simulator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
)

// fakeDNSServer is the DNS server inside one simulated cluster.
type fakeDNSServer struct {
	account       string // UID of its ServiceAccount
	ready         bool   // its Deployment is available
	tokens        map[string]fakeToken
	queriesToDrop int
}

type fakeToken struct {
	account string
	issued  time.Time
}

const fakeTokenLifetime = 90 * 24 * time.Hour

// reconcileDNSServer simulates the effect of applying one of the DNS server's objects.
func (c *fakeCluster) reconcileDNSServer(ref regions.ObjectRef) {
	switch {
	case ref.Kind == "ServiceAccount" && c.dnsServer.account == "":
		c.dnsServer.account = "account-" + c.name
	case ref.IsBuiltinKind("Deployment") && !c.dnsServer.ready:
		c.runAfter(c.sim.randomDelay(c.sim.opts.dnsServerStartTime), func() { c.dnsServer.ready = true })
	}
}

// dnsServerState returns nil if the topology has no in-cluster DNS server.
func (c *fakeCluster) dnsServerState() *regions.DNSServerState {
	if c.sim.topology.InClusterDNSServer() == nil {
		return nil
	}
	a := c.dnsServer
	state := &regions.DNSServerState{Account: a.account, Exists: a.account != "", Seen: true, Desired: 2, Updated: 2, Total: 2}
	if a.ready {
		state.Ready = 2
	}
	for _, peer := range remainingClusters(c.sim) {
		if peer == c.name {
			continue
		}
		token, found := a.tokens[peer]
		k := regions.Credential{Cluster: peer, Account: token.account, Expires: token.issued.Add(fakeTokenLifetime)}
		switch {
		case !found:
			k = regions.Credential{Cluster: peer, Due: regions.ReasonNeverIssued}
		case c.sim.since(token.issued) > fakeTokenLifetime/2:
			k.Due = "expires " + k.Expires.Format(time.RFC3339)
		}
		state.Credentials = append(state.Credentials, k)
	}
	return state
}

type dnsCredentialsPort struct{ *simulatedRun }

// Issue requests a token from each peer, and stores those that it received.
func (p dnsCredentialsPort) Issue(ctx context.Context, cluster string, peers []string) error {
	got := map[string]fakeToken{}
	var failed error
	for _, peer := range peers {
		failed = errors.Join(failed, p.sendWrite(ctx, p.sim.clusters[peer], "token", func() error {
			p.checkLockAndIntent(cluster, "token")
			if p.sim.clusters[peer].dnsServer.account == "" {
				p.sim.reportViolation("a token was requested in %s for a ServiceAccount that does not exist", peer)
			}
			got[peer] = fakeToken{p.sim.clusters[peer].dnsServer.account, p.sim.now()}
			return nil
		}))
	}
	c := p.sim.clusters[cluster]
	return errors.Join(failed, p.sendWrite(ctx, c, "credentials", func() error {
		p.checkLockAndIntent(cluster, "credentials")
		tokens := maps.Clone(c.dnsServer.tokens)
		if tokens == nil {
			tokens = map[string]fakeToken{}
		}
		maps.Copy(tokens, got)
		c.dnsServer.tokens = tokens
		c.recordChange()
		return nil
	}))
}

// CheckServers queries a cluster's DNS server, which must have read every cluster.
func (r *simulatedRun) CheckServers(ctx context.Context, cluster string) error {
	if err := r.sim.sleepUnlocked(ctx, time.Millisecond); err != nil {
		return err
	}
	r.sim.mu.Lock()
	defer r.sim.mu.Unlock()
	c := r.sim.clusters[cluster]
	switch {
	case r.crashed:
		return errProcessCrashed
	case c.apiUnreachable:
		return c.newUnreachableError()
	case !c.dnsServer.ready:
		return errors.New("no replica is ready")
	case c.dnsServer.queriesToDrop > 0:
		c.dnsServer.queriesToDrop--
		return errors.New("i/o timeout")
	}
	for _, peer := range remainingClusters(r.sim) {
		if peer != cluster && c.dnsServer.tokens[peer].account != r.sim.clusters[peer].dnsServer.account {
			return fmt.Errorf("the DNS server has not read cluster %s yet", peer)
		}
	}
	return nil
}

// staleDNSServer is a DNS server that was started before a cluster was added to the topology.
type staleDNSServer struct {
	missingCluster string
	secondary      bool // it cannot be checked before a pod exists
}

func (s staleDNSServer) lacksName(name string) bool {
	return s.missingCluster != "" && strings.Contains(name, "."+s.missingCluster+".")
}

type newNamesPort struct{ *simulatedRun }

// CheckNewName fails for the replicas of a cluster that the DNS server does not know.
func (p newNamesPort) CheckNewName(_ context.Context, _ string, id regions.ReplicaID) error {
	p.sim.mu.Lock()
	defer p.sim.mu.Unlock()
	if stale := p.sim.database.staleDNS; stale.missingCluster == id.Cluster && !stale.secondary {
		return errors.New("the topology of the DNS server lacks cluster " + id.Cluster)
	}
	return nil
}

// checkDNSServersReady checks that every in-cluster DNS server is running and can watch the other clusters before an installation starts
// its first replica.
func (r *simulatedRun) checkDNSServersReady(op string) {
	if r.sim.topology.InClusterDNSServer() == nil || r.sim.database.initialised {
		return
	}
	for _, name := range r.sim.clusterNames() {
		if c := r.sim.clusters[name]; !c.dnsServer.ready || len(c.dnsServer.tokens) != len(r.sim.clusterNames())-1 {
			r.sim.reportViolation("%s while the DNS server in %s was not running or lacked tokens (it had %d)", op, name,
				len(c.dnsServer.tokens))
		}
	}
}

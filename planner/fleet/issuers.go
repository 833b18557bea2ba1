package fleet

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// filesLate is how long a kubelet may take to update a mounted Secret.
const filesLate = 90 * time.Second

// known is a replica's CA bundle and its own certificate chains.
type known struct {
	trusted string
	chains  map[string]string
}

// reissue makes a cluster's cert-manager issue new certificates. A nil newCA keeps the current CA.
func (f *Fleet) reissue(cluster string, by *certificates.CA) error {
	c := f.clusters[cluster]
	if by != nil {
		c.issuer = by
	}
	of, _ := f.topology.ClusterByName(cluster)
	issued := &regions.CertificatesState{Trusted: string(c.issuer.Certificate()), Chains: map[string]string{}}
	for _, want := range certificates.For(f.topology, of, f.certificateFacts()) {
		pair, err := c.issuer.Issue(want, f.now(), rand.Reader)
		if err != nil {
			return err
		}
		issued.Chains[want.File] = string(pair.Certificate)
	}
	c.issued = issued
	if !regions.HandsOn(f.topology) {
		c.synced("cert-manager")
	}
	return nil
}

// ofIssuer adds what cert-manager has issued to a cluster's certificate state.
func (c *cluster) ofIssuer(given *regions.CertificatesState) *regions.CertificatesState {
	if c.issuer == nil {
		return given
	}
	out := regions.CertificatesState{Chains: map[string]string{}}
	if given != nil {
		out = *given
	}
	out.Brought, out.HandedOn = c.issued, given != nil
	return &out
}

// Trust changes only the replicas' CA bundle.
func (p certificatesPort) Trust(ctx context.Context, cluster string, given regions.CertificatesState) error {
	return p.give(ctx, cluster, "trust", given)
}

// HandOn distributes the issued certificates to the replicas.
func (p certificatesPort) HandOn(ctx context.Context, cluster string, given regions.CertificatesState) error {
	return p.give(ctx, cluster, "certificates", given)
}

// EraseIssued forgets the issued certificates, which is all that the simulator models of these Secrets.
func (p certificatesPort) EraseIssued(ctx context.Context, cluster, _ string) (string, error) {
	return "", p.write(ctx, p.clusters[cluster], "erase", func() error {
		p.permitted(cluster, "erase")
		p.clusters[cluster].issued = nil
		return nil
	})
}

func (p certificatesPort) give(ctx context.Context, cluster, what string, given regions.CertificatesState) error {
	return p.write(ctx, p.clusters[cluster], what, func() error {
		p.permitted(cluster, what)
		p.clusters[cluster].give(given)
		return nil
	})
}

// take handles replicas that mount cert-manager's Secrets directly.
func (p certificatesPort) take(ctx context.Context, cluster string) error {
	var states []regions.ClusterState
	p.look(func() {
		for _, name := range p.names() {
			states = append(states, regions.ClusterState{
				Cluster: name, Certificates: p.clusters[name].ofIssuer(p.clusters[name].certificates),
			})
		}
	})
	given := *certificates.Offered(p.topology, cluster, states)
	given.Generation = certificates.GenerationOffered(p.topology, cluster, states)
	return p.give(ctx, cluster, "certificates", given)
}

func (c *cluster) give(given regions.CertificatesState) {
	c.certificates = &given
	c.touch()
	c.synced("quorate")
}

// synced makes each kubelet update its pod's files after a random delay.
func (c *cluster) synced(by string) {
	for _, p := range c.sortedPods() {
		p.later(p.some(filesLate), func() {
			p.files = p.mounted()
			if p.certificateFacts().Reload == nil { // the database reads its certificate at each handshake
				p.reads.chains = p.files.chains
				p.meet("a certificate update by " + by)
			}
		})
	}
}

func (p *pod) mounted() known {
	if p.certificates == nil {
		return known{}
	}
	out := known{p.certificates.Trusted, p.certificates.Chains}
	if p.issuer != nil && !regions.HandsOn(p.topology) {
		out.chains = p.issued.Chains
	}
	return out
}

func (p *pod) reread(why string) {
	p.reads = p.files
	p.meet(why)
}

// meet checks that every running replica accepts the certificate of every other, judging by the files that both have loaded.
func (f *Fleet) meet(changed string) {
	facts := f.certificateFacts()
	trusting, showing := map[string]*pod{}, map[string]*pod{}
	for _, name := range f.names() {
		for _, p := range f.clusters[name].sortedPods() {
			if p.phase == "Running" && p.issuer != nil && p.reads.trusted != "" {
				trusting[p.reads.trusted], showing[fmt.Sprint(p.reads.chains)] = p, p
			}
		}
	}
	for _, by := range trusting {
		for _, of := range showing {
			for _, want := range certificates.For(f.topology, of.declared(), facts) {
				if why := (certificates.Held{Trusted: by.reads.trusted, Chains: of.reads.chains}).Problem(want, nil, f.now()); why != "" {
					f.violation("after %s, %s rejects the certificate of %s: %s %s", changed, by.id, of.id, want.File, why)
				}
			}
		}
	}
}

// Arrived reports whether the CA bundle has reached a pod.
func (p certificatesPort) Arrived(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool, error) {
	arrived := false
	p.look(func() {
		at := p.clusters[id.Cluster].pods[id.Pod()]
		arrived = at != nil && at.files.trusted == state.Trusted
	})
	return arrived, p.pause(ctx, p.latency())
}

func (p *pod) shows(state regions.CertificatesState) bool {
	for file, chain := range p.reads.chains {
		if state.Chains[file] != chain {
			return false
		}
	}
	return len(p.reads.chains) > 0
}

func (f *Fleet) reloads(argv []string) bool {
	reload := f.certificateFacts().Reload
	return len(reload) > 0 && slices.Equal(reload, argv)
}

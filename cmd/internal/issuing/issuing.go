// Package certissuer issues replica and client certificates, stores the CA, and inspects the certificates in Secrets and in running
// replicas. Package certificates decides what to issue and when. Start with [Issuer.Issue].
package issuing

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/kube"
)

var (
	_ rollout.Certificates = Certificates{}
	_ rollout.HandingOn    = Certificates{}
)

// Keeper reads and writes the CA and the certificates in one cluster.
type Keeper interface {
	ReadCA(ctx context.Context, deployment string) (map[string][]byte, error)
	KeepCA(ctx context.Context, deployment string, content map[string][]byte) error
	ToldCertificates(ctx context.Context, scope kube.Scope) (regions.CertificatesState, error)
	BroughtCertificates(ctx context.Context, scope kube.Scope) (*regions.CertificatesState, error)
	TellCertificates(ctx context.Context, scope kube.Scope, given regions.CertificatesState) error
	HandOn(ctx context.Context, scope kube.Scope, given regions.CertificatesState) error
	EraseIssued(ctx context.Context, scope kube.Scope, name string) (string, error)
	StoreCertificates(ctx context.Context, scope kube.Scope, generation int, trusted []byte, issued []kube.Certificate) error
	PresentCertificates(ctx context.Context, scope kube.Scope) ([]kube.Certificate, error)
}

// Deployment holds a deployment's configuration and the clients for its clusters and replicas.
type Deployment struct {
	Topology *regions.Topology
	Profile  kustomize.Profile
	Scopes   map[string]kube.Scope
	Keepers  map[string]Keeper
	Now      func() time.Time
	// ReadOnly disables exec and connections to replicas.
	ReadOnly bool
	// Input builds the planner's input from observations.
	Input func([]planner.Observation) planner.Input
	// Look reads the state of all clusters.
	Look func(context.Context) ([]planner.Observation, error)
	// Exec runs a command in a replica, and Dial connects to one of its ports.
	Exec func(context.Context, regions.ReplicaID, []string) (rollout.ExecResult, error)
	Dial func(context.Context, regions.ReplicaID, int) (net.Conn, error)
	// Authority is shared by all of the deployment's issuers in this process.
	Authority *Authority
}

// Authority serialises access to a deployment's CA within this process, and holds the user-provided next CA.
type Authority struct {
	mu   sync.Mutex       // held while the CA is read or created
	Next *certificates.CA // user-provided replacement for the current CA; may be nil
}

// Certificates issues and checks replica and client certificates. Private keys are written only to their Secret or to the client's file.
type Certificates struct {
	Deployment
	asks func(context.Context, regions.ReplicaID) certificates.Witness
}

// Of returns the Issuer for a deployment.
func Of(d Deployment) Certificates {
	p := Certificates{Deployment: d}
	p.asks = p.testimony
	return p
}

// Issue stores the certificates and the CA bundle of a generation for a cluster's replicas.
func (p Certificates) Issue(ctx context.Context, cluster string, generation int) error {
	if p.Topology.BringsCertificates() {
		return p.take(ctx, cluster)
	}
	found, err := keeping{p}.at(ctx, generation)
	if err != nil {
		return err
	}
	generation = found.From(generation)
	issued, err := p.carry(ctx, cluster, found, generation)
	if err == nil && len(issued) == 0 {
		issued, err = p.issue(cluster, found.Issuer(generation, p.Now()), found.Trusted(generation))
	}
	if err != nil {
		return err
	}
	return p.Keepers[cluster].StoreCertificates(ctx, p.Scopes[cluster], generation, found.Trusted(generation), issued)
}

// carry returns a cluster's current certificates if they stay in use during the rotation of a CA whose key is lost. It returns nil if new
// ones must be issued, or have been requested since.
func (p Certificates) carry(
	ctx context.Context, cluster string, found certificates.Authorities, generation int,
) ([]kube.Certificate, error) {
	if !found.Present.Lost() || certificates.Move(generation) != certificates.MoveTrustBoth {
		return nil, nil
	}
	told, err := p.Keepers[cluster].ToldCertificates(ctx, p.Scopes[cluster])
	if err != nil || len(told.Chains) > 0 && told.Generation >= generation {
		return nil, err
	}
	present, err := p.Keepers[cluster].PresentCertificates(ctx, p.Scopes[cluster])
	if err != nil {
		return nil, err
	}
	chains := map[string]string{}
	for _, c := range present {
		chains[c.File] = string(c.Chain)
	}
	c, _ := p.Topology.ClusterByName(cluster)
	chains, ok := found.Carried(generation, chains, certificates.For(p.Topology, c, p.Profile.Certificates), p.Now())
	if !ok {
		return nil, nil
	}
	for i := range present {
		present[i].Chain = []byte(chains[present[i].File])
	}
	return present, nil
}

// issue issues a cluster's certificates and verifies them as a peer would, because a user-provided CA may have constraints.
func (p Certificates) issue(cluster string, by *certificates.CA, trusted []byte) ([]kube.Certificate, error) {
	c, _ := p.Topology.ClusterByName(cluster)
	files := certificates.Held{Trusted: string(trusted), Chains: map[string]string{}}
	var issued []kube.Certificate
	for _, want := range certificates.For(p.Topology, c, p.Profile.Certificates) {
		pair, err := by.Issue(want, p.Now(), rand.Reader)
		if err != nil {
			return nil, err
		}
		files.Chains[want.File] = string(pair.Certificate)
		if why := files.Problem(want, nil, p.Now()); why != "" {
			return nil, failure.Advise(fmt.Errorf("the CA cannot issue %s for %s: the resulting certificate %s", want.File, cluster, why),
				"rotate the CA with `quorate certs rotate --ca`")
		}
		issued = append(issued, kube.Certificate{File: want.File, Chain: pair.Certificate, Key: pair.Key()})
	}
	return issued, nil
}

// Shown reports whether a replica serves its recorded certificate.
func (p Certificates) Shown(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool, error) {
	wanted, err := serverChain(p.Profile.Certificates, state)
	if err != nil {
		return false, err
	}
	chain, err := p.ShownChain(ctx, id)
	return err == nil && slices.EqualFunc(chain[:min(len(chain), len(wanted))], wanted, (*x509.Certificate).Equal), err
}

// ShownChain gets a replica's certificate chain with a TLS handshake through the API server.
func (p Certificates) ShownChain(ctx context.Context, id regions.ReplicaID) ([]*x509.Certificate, error) {
	return p.shownAt(ctx, id, p.Profile.Certificates.Port)
}

func (p Certificates) shownAt(ctx context.Context, id regions.ReplicaID, name string) ([]*x509.Certificate, error) {
	port := p.Profile.Ports[name]
	conn, err := p.Dial(ctx, id, port)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	var shown []*x509.Certificate
	client := tls.Client(conn, &tls.Config{
		InsecureSkipVerify: true, //nolint:gosec // this asks which certificate is shown; nothing is sent
		VerifyConnection: func(s tls.ConnectionState) error {
			shown = s.PeerCertificates
			return nil
		},
	})
	// A server that requires a client certificate may abort the handshake after sending its own.
	if err := client.HandshakeContext(ctx); len(shown) == 0 {
		return nil, fmt.Errorf("TLS handshake with %s on port %d failed: %w", id, port, err)
	}
	return shown, nil
}

func serverChain(facts profiles.Certificates, state regions.CertificatesState) ([]*x509.Certificate, error) {
	for _, f := range facts.Issued {
		if !f.Server {
			continue
		}
		chain, err := certificates.Parse([]byte(state.Chains[f.File]))
		if err != nil {
			return nil, err
		}
		if len(chain) > 0 {
			return chain, nil
		}
	}
	return nil, errors.New("no server certificate is recorded for the replicas")
}

// IssueClient issues a certificate for a database user, and returns it with the CA bundle that verifies the replicas. It does not modify
// any cluster.
func (p Certificates) IssueClient(ctx context.Context, user string) (client certificates.Pair, trusted []byte, err error) {
	keepers := keeping{p}
	told, err := keepers.answering(ctx)
	if err != nil {
		return client, nil, err
	}
	found, _, silent, err := keepers.read(ctx, clustersOf(told))
	if err == nil && found.Present == nil {
		_, lost := keepers.lost(ctx)
		err = cmp.Or(silent, lost, failure.Advise(failure.Invalid(errors.New("the database has no CA yet")),
			"run `quorate apply` first"))
	}
	if err != nil {
		return client, nil, err
	}
	lowest, highest := certificates.Generations(told)
	if lowest < highest && certificates.Move(highest) == certificates.MoveTrustBoth {
		return client, nil, failure.Advise(failure.Invalid(errors.New("cannot issue a client certificate at this stage of the CA "+
			"rotation, because the new CA is not trusted in all clusters yet")),
			"re-run `quorate certs rotate --ca` to resume the rotation")
	}
	issuer, trusted := found.ForClients(lowest)
	if issuer.Ended(p.Now()) {
		return client, nil, failure.Advise(failure.Invalid(errors.New("the CA has expired")),
			"rotate the CA with `quorate certs rotate --ca`")
	}
	client, err = issuer.Issue(certificates.Wanted{File: "client." + user, User: user, Client: true}, p.Now(), rand.Reader)
	return client, trusted, err
}

// told returns the non-secret certificate state of each cluster.
func (p Certificates) told(ctx context.Context, clusters []string) ([]regions.ClusterState, error) {
	return inAll(ctx, clusters, func(ctx context.Context, cluster string) (regions.ClusterState, error) {
		told, err := p.Keepers[cluster].ToldCertificates(ctx, p.Scopes[cluster])
		return regions.ClusterState{Cluster: cluster, Certificates: &told}, err
	})
}

// Suits returns an error if a user-provided CA cannot issue all required certificates.
func (p Certificates) Suits(next *certificates.CA) error {
	for _, c := range p.Topology.OrderedClusters() {
		if _, err := p.issue(c.Name, next, next.Certificate()); err != nil {
			return failure.Invalid(fmt.Errorf("the supplied CA cannot be used: %w", err))
		}
	}
	return nil
}

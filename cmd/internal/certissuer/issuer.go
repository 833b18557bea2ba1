// Package certissuer issues replica and client certificates, stores the CA, and inspects the certificates in Secrets and in running
// replicas. Package certificates decides what to issue and when. Start with [Issuer.Issue].
package certissuer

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
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/kube"
)

var (
	_ rollout.CertificateIssuer      = Issuer{}
	_ rollout.CertificateDistributor = Issuer{}
)

// CertificateStore reads and writes the CA and the certificates in one cluster.
type CertificateStore interface {
	ReadCA(ctx context.Context, deployment string) (map[string][]byte, error)
	StoreCA(ctx context.Context, deployment string, content map[string][]byte) error
	PublishedCertificates(ctx context.Context, scope kube.Scope) (regions.CertificatesState, error)
	UserProvidedCertificates(ctx context.Context, scope kube.Scope) (*regions.CertificatesState, error)
	PublishCertificates(ctx context.Context, scope kube.Scope, desired regions.CertificatesState) error
	DistributeCertificates(ctx context.Context, scope kube.Scope, desired regions.CertificatesState) error
	DeleteIssuedSecret(ctx context.Context, scope kube.Scope, name string) (string, error)
	StoreCertificates(ctx context.Context, scope kube.Scope, generation int, trusted []byte, issued []kube.Certificate) error
	MountedCertificates(ctx context.Context, scope kube.Scope) ([]kube.Certificate, error)
}

// Deployment holds a deployment's configuration and the clients for its clusters and replicas.
type Deployment struct {
	Topology *regions.Topology
	Profile  profiles.Profile
	Scopes   map[string]kube.Scope
	Stores   map[string]CertificateStore
	Now      func() time.Time
	// ReadOnly disables exec and connections to replicas.
	ReadOnly bool
	// PlanInput builds the planner's input from observations.
	PlanInput func([]planner.Observation) planner.Input
	// Observe reads the state of all clusters.
	Observe func(context.Context) ([]planner.Observation, error)
	// Exec runs a command in a replica, and Dial connects to one of its ports.
	Exec func(context.Context, regions.ReplicaID, []string) (rollout.ExecResult, error)
	Dial func(context.Context, regions.ReplicaID, int) (net.Conn, error)
	// CA is shared by all of the deployment's issuers in this process.
	CA *SharedCAState
	// OnlyCAOf is the cluster of a renewal Job, which can read no other copy of the CA, and must not change it.
	OnlyCAOf string
}

// SharedCAState serialises access to a deployment's CA within this process, and holds the user-provided next CA.
type SharedCAState struct {
	mu   sync.Mutex       // held while the CA is read or created
	Next *certificates.CA // user-provided replacement for the current CA; may be nil
	// Saved is the CA that a restore stores if no cluster has one; may be nil.
	Saved *certificates.CA
}

// Issuer issues and checks replica and client certificates. Private keys are written only to their Secret or to the client's file.
type Issuer struct {
	Deployment
	queryTrust func(context.Context, regions.ReplicaID) certificates.TrustReport
}

// New returns the Issuer for a deployment.
func New(d Deployment) Issuer {
	p := Issuer{Deployment: d}
	p.queryTrust = p.queryReplicaTrust
	return p
}

// Issue stores the certificates and the CA bundle of a generation for a cluster's replicas.
func (p Issuer) Issue(ctx context.Context, cluster string, generation int) error {
	if p.Topology.HasExternalCertificates() {
		return p.useExternalCertificates(ctx, cluster)
	}
	found, err := caStore{p}.casForIssuing(ctx, cluster, generation)
	if err != nil {
		return err
	}
	generation = found.IssuingGeneration(generation)
	issued, err := p.reusableCertificates(ctx, cluster, found, generation)
	if err == nil && len(issued) == 0 {
		issued, err = p.issueAndVerify(cluster, found.Issuer(generation, p.Now()), found.TrustBundle(generation))
	}
	if err != nil {
		return err
	}
	return p.Stores[cluster].StoreCertificates(ctx, p.Scopes[cluster], generation, found.TrustBundle(generation), issued)
}

// reusableCertificates returns a cluster's current certificates if they stay in use during the rotation of a CA whose key is lost. It
// returns nil if new ones must be issued, or have been requested since.
func (p Issuer) reusableCertificates(
	ctx context.Context, cluster string, found certificates.CAs, generation int,
) ([]kube.Certificate, error) {
	if !found.Present.IsKeyLost() || certificates.RotationPhase(generation) != certificates.PhaseTrustBoth {
		return nil, nil
	}
	certState, err := p.Stores[cluster].PublishedCertificates(ctx, p.Scopes[cluster])
	if err != nil || len(certState.Chains) > 0 && certState.Generation >= generation {
		return nil, err
	}
	current, err := p.Stores[cluster].MountedCertificates(ctx, p.Scopes[cluster])
	if err != nil {
		return nil, err
	}
	chains := map[string]string{}
	for _, c := range current {
		chains[c.File] = string(c.Chain)
	}
	c, _ := p.Topology.ClusterByName(cluster)
	chains, ok := found.CarryOverChains(generation, chains, certificates.RequiredForCluster(p.Topology, c, p.Profile.Certificates), p.Now())
	if !ok {
		return nil, nil
	}
	for i := range current {
		current[i].Chain = []byte(chains[current[i].File])
	}
	return current, nil
}

// issueAndVerify issues a cluster's certificates and verifies them as a peer would, because a user-provided CA may have constraints.
func (p Issuer) issueAndVerify(cluster string, ca *certificates.CA, trusted []byte) ([]kube.Certificate, error) {
	c, _ := p.Topology.ClusterByName(cluster)
	files := certificates.ClusterFiles{Trusted: string(trusted), Chains: map[string]string{}}
	var issued []kube.Certificate
	for _, want := range certificates.RequiredForCluster(p.Topology, c, p.Profile.Certificates) {
		pair, err := ca.Issue(want, p.Now(), rand.Reader)
		if err != nil {
			return nil, err
		}
		files.Chains[want.File] = string(pair.Certificate)
		if reason := files.DescribeProblem(want, nil, p.Now()); reason != "" {
			return nil, failure.WithHint(fmt.Errorf("the CA cannot issue %s for %s: the resulting certificate %s", want.File, cluster,
				reason),
				"rotate the CA with `quorate certs rotate --ca`")
		}
		issued = append(issued, kube.Certificate{File: want.File, Chain: pair.Certificate, Key: pair.Key()})
	}
	return issued, nil
}

// PresentsCertificate reports whether a replica serves its recorded certificate.
func (p Issuer) PresentsCertificate(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool, error) {
	wanted, err := recordedServerChain(p.Profile.Certificates, state)
	if err != nil {
		return false, err
	}
	chain, err := p.FetchServedChain(ctx, id)
	return err == nil && slices.EqualFunc(chain[:min(len(chain), len(wanted))], wanted, (*x509.Certificate).Equal), err
}

// FetchServedChain gets a replica's certificate chain with a TLS handshake through the API server.
func (p Issuer) FetchServedChain(ctx context.Context, id regions.ReplicaID) ([]*x509.Certificate, error) {
	return p.fetchChainFromPort(ctx, id, p.Profile.Certificates.Port)
}

func (p Issuer) fetchChainFromPort(ctx context.Context, id regions.ReplicaID, portName string) ([]*x509.Certificate, error) {
	port := p.Profile.Ports[portName]
	conn, err := p.Dial(ctx, id, port)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	var served []*x509.Certificate
	client := tls.Client(conn, &tls.Config{
		InsecureSkipVerify: true, //nolint:gosec // only reads the server's certificate; sends no data
		VerifyConnection: func(s tls.ConnectionState) error {
			served = s.PeerCertificates
			return nil
		},
	})
	// A server that requires a client certificate may abort the handshake after sending its own.
	if err := client.HandshakeContext(ctx); len(served) == 0 {
		return nil, fmt.Errorf("TLS handshake with %s on port %d failed: %w", id, port, err)
	}
	return served, nil
}

func recordedServerChain(spec profiles.Certificates, state regions.CertificatesState) ([]*x509.Certificate, error) {
	for _, f := range spec.Issued {
		if !f.Server {
			continue
		}
		chain, err := regions.ParseCertificates([]byte(state.Chains[f.File]))
		if err != nil {
			return nil, err
		}
		if len(chain) > 0 {
			return chain, nil
		}
	}
	return nil, errors.New("no server certificate is recorded for the replicas")
}

// IssueClientCertificate issues a certificate for a database user, and returns it with the CA bundle that verifies the replicas. It does
// not modify any cluster.
func (p Issuer) IssueClientCertificate(ctx context.Context, user string) (client certificates.Pair, trusted []byte, err error) {
	store := caStore{p}
	states, err := store.readReachableCertificates(ctx)
	if err != nil {
		return client, nil, err
	}
	found, _, unreachable, err := store.readCACopies(ctx, clusterNames(states))
	if err == nil && found.Present == nil {
		_, lostKeyErr := store.findCAWithLostKey(ctx)
		err = cmp.Or(unreachable, lostKeyErr, failure.WithHint(failure.InvalidInput(errors.New("the database has no CA yet")),
			"run `quorate apply` first"))
	}
	if err != nil {
		return client, nil, err
	}
	lowest, highest := certificates.GenerationRange(states)
	if lowest < highest && certificates.RotationPhase(highest) == certificates.PhaseTrustBoth {
		return client, nil, failure.WithHint(failure.InvalidInput(errors.New("cannot issue a client certificate at this stage of the CA "+
			"rotation, because the new CA is not trusted in all clusters yet")),
			"re-run `quorate certs rotate --ca` to resume the rotation")
	}
	issuer, trusted := found.ForClients(lowest)
	if issuer.IsExpired(p.Now()) {
		return client, nil, failure.WithHint(failure.InvalidInput(errors.New("the CA has expired")),
			"rotate the CA with `quorate certs rotate --ca`")
	}
	client, err = issuer.Issue(certificates.Requirement{File: "client." + user, User: user, Client: true}, p.Now(), rand.Reader)
	return client, trusted, err
}

// readCertificateStates returns the non-secret certificate state of each cluster.
func (p Issuer) readCertificateStates(ctx context.Context, clusters []string) ([]regions.ClusterState, error) {
	return queryClustersInParallel(ctx, clusters, func(ctx context.Context, cluster string) (regions.ClusterState, error) {
		certState, err := p.Stores[cluster].PublishedCertificates(ctx, p.Scopes[cluster])
		return regions.ClusterState{Cluster: cluster, Certificates: &certState}, err
	})
}

// ValidateUserCA returns an error if a user-provided CA cannot issue all required certificates.
func (p Issuer) ValidateUserCA(next *certificates.CA) error {
	for _, c := range p.Topology.OrderedClusters() {
		if _, err := p.issueAndVerify(c.Name, next, next.Certificate()); err != nil {
			return failure.InvalidInput(fmt.Errorf("the supplied CA cannot be used: %w", err))
		}
	}
	return nil
}

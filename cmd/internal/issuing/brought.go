package issuing

import (
	"context"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// take makes a cluster's replicas use externally issued certificates and, with cert-manager, trust the CAs of all clusters.
func (p Certificates) take(ctx context.Context, cluster string) error {
	names := regions.ClusterNames(p.Topology)
	states, err := p.told(ctx, names)
	if err != nil {
		return err
	}
	brought, err := inAll(ctx, names, func(ctx context.Context, cluster string) (*regions.CertificatesState, error) {
		return p.Keepers[cluster].BroughtCertificates(ctx, p.Scopes[cluster])
	})
	if err != nil {
		return err
	}
	for i := range states {
		states[i].Certificates.Brought = brought[i]
	}
	given := *certificates.Offered(p.Topology, cluster, states)
	given.Generation = certificates.GenerationOffered(p.Topology, cluster, states)
	return p.Keepers[cluster].TellCertificates(ctx, p.Scopes[cluster], given)
}

// Trust sets the CA bundle of a cluster's replicas without changing their certificates.
func (p Certificates) Trust(ctx context.Context, cluster string, given regions.CertificatesState) error {
	return p.Keepers[cluster].TellCertificates(ctx, p.Scopes[cluster], given)
}

// HandOn distributes the certificates that cert-manager issued to a cluster's replicas.
func (p Certificates) HandOn(ctx context.Context, cluster string, given regions.CertificatesState) error {
	return p.Keepers[cluster].HandOn(ctx, p.Scopes[cluster], given)
}

// EraseIssued deletes a Secret that cert-manager populated.
func (p Certificates) EraseIssued(ctx context.Context, cluster, name string) (string, error) {
	return p.Keepers[cluster].EraseIssued(ctx, p.Scopes[cluster], name)
}

package certissuer

import (
	"context"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// useExternalCertificates makes a cluster's replicas use externally issued certificates and, with cert-manager, trust the CAs of all
// clusters.
func (p Issuer) useExternalCertificates(ctx context.Context, cluster string) error {
	names := regions.ClusterNames(p.Topology)
	states, err := p.readCertificateStates(ctx, names)
	if err != nil {
		return err
	}
	userProvided, err := queryClustersInParallel(ctx, names, func(ctx context.Context, cluster string) (*regions.CertificatesState, error) {
		return p.Stores[cluster].UserProvidedCertificates(ctx, p.Scopes[cluster])
	})
	if err != nil {
		return err
	}
	for i := range states {
		states[i].Certificates.Provided = userProvided[i]
	}
	desired := *certificates.ExternallyIssued(p.Topology, cluster, states)
	desired.Generation = certificates.ExternalGeneration(p.Topology, cluster, states)
	return p.Stores[cluster].PublishCertificates(ctx, p.Scopes[cluster], desired)
}

// Trust sets the CA bundle of a cluster's replicas without changing their certificates.
func (p Issuer) Trust(ctx context.Context, cluster string, desired regions.CertificatesState) error {
	return p.Stores[cluster].PublishCertificates(ctx, p.Scopes[cluster], desired)
}

// Distribute distributes the certificates that cert-manager issued to a cluster's replicas.
func (p Issuer) Distribute(ctx context.Context, cluster string, desired regions.CertificatesState) error {
	return p.Stores[cluster].DistributeCertificates(ctx, p.Scopes[cluster], desired)
}

// EraseIssued deletes a Secret that cert-manager populated.
func (p Issuer) EraseIssued(ctx context.Context, cluster, name string) (string, error) {
	return p.Stores[cluster].DeleteIssuedSecret(ctx, p.Scopes[cluster], name)
}

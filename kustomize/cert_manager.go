package kustomize

import (
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// certManagerCertificate is a certificate that cert-manager issues for a cluster's replicas.
type certManagerCertificate struct {
	certificates.Requirement
	Name   string // names the Certificate, and the Secret that the pods mount
	Filled string // names the Secret that cert-manager writes
}

func certManagerCertificates(t *regions.Topology, c regions.Cluster, p profiles.Profile) []certManagerCertificate {
	if !t.UsesCertManager() {
		return nil
	}
	var out []certManagerCertificate
	for _, want := range certificates.RequiredForCluster(t, c, p.Certificates) {
		issued := certManagerCertificate{
			want, regions.IssuedSecretName(t.Metadata.Name, want.File),
			regions.IssuedSecretName(t.Metadata.Name, want.File),
		}
		if regions.DistributesCertificates(t) {
			issued.Filled = regions.StagingSecretName(t.Metadata.Name, want.File)
		}
		out = append(out, issued)
	}
	return out
}

package kustomize

import (
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// issuedCertificate is a certificate that cert-manager issues for a cluster's replicas.
type issuedCertificate struct {
	certificates.Wanted
	Name   string // names the Certificate, and the Secret that the pods mount
	Filled string // names the Secret that cert-manager writes
}

func issuedCertificates(t *regions.Topology, c regions.Cluster, p Profile) []issuedCertificate {
	if !t.AsksCertManager() {
		return nil
	}
	var out []issuedCertificate
	for _, want := range certificates.For(t, c, p.Certificates) {
		issued := issuedCertificate{want, regions.IssuedName(t.Metadata.Name, want.File), regions.IssuedName(t.Metadata.Name, want.File)}
		if regions.HandsOn(t) {
			issued.Filled = regions.FilledName(t.Metadata.Name, want.File)
		}
		out = append(out, issued)
	}
	return out
}

package planner

import (
	"fmt"

	"quorate.dev/quorate/regions"
)

// refuseOtherIssuer refuses to switch between external and built-in certificates, because replicas would not trust both CAs during the
// update. Switching to a user-provided Secret is allowed: the user puts both CAs into it, and that is validated.
func refuseOtherIssuer(pic *picture, d *draft, s *site) {
	wanted := pic.Topology.Spec.TLS.Mode
	if !pic.initialised || !pic.Topology.IssuesCertificates() && !pic.Topology.AsksCertManager() {
		return
	}
	for _, p := range s.pools {
		if p.live == nil {
			continue
		}
		for _, mode := range []string{regions.TLSBuiltin, regions.TLSCertManager, regions.TLSSecret} {
			if mode != wanted && p.anyRuns(func(template map[string]any) bool { return issuerIn(pic.Topology, s, template) == mode }) {
				d.refuse(pic.tlsModeChangeRefusal(d.plan.Deployment, s.name, mode))
				return
			}
		}
	}
}

// issuerIn returns "" for a template without certificates.
func issuerIn(t *regions.Topology, s *site, template map[string]any) string {
	alone, among := certificatesIn(t, template)
	switch certs := s.state.Certificates; {
	case among:
		return regions.TLSCertManager
	case !alone:
		return ""
	case certs != nil && certs.OfOthers:
		return regions.TLSSecret
	}
	return regions.TLSBuiltin
}

func (pic *picture) tlsModeChangeRefusal(deployment, cluster, now string) Refusal {
	wanted := pic.Topology.Spec.TLS.Mode
	hint := fmt.Sprintf("keep `tls.mode: %s`. To use a different CA, install a new deployment under another name and migrate the data "+
		"with a backup", now)
	if pic.Profile.Certificates.Optional {
		hint = fmt.Sprintf("migrate in four stages; TLS is disabled during part of the migration. After each stage, run `quorate apply` "+
			"and update all clients. Under spec.tls, set (1) `mode: %s` with `certificates: %s`; (2) `mode: disabled`; (3) `mode: %s` "+
			"with `certificates: %s`; (4) your final settings", now, regions.CertificatesOptional, wanted, regions.CertificatesOptional)
	}
	return Refusal{
		Code: "issuer-changed", Cluster: cluster, Hint: hint,
		Message: fmt.Sprintf("%s: the replicas of %s have certificates from `tls.mode: %s`, but the topology sets `tls.mode: %s`. "+
			"Replicas with certificates from different CAs reject each other", cluster, deployment, now, wanted),
	}
}

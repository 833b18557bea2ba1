package planner

import (
	"fmt"

	"quorate.dev/quorate/regions"
)

// refuseTLSModeChange refuses to switch between external and built-in certificates, because replicas would not trust both CAs during the
// update. Switching to a user-provided Secret is allowed: the user puts both CAs into it, and that is validated.
func refuseTLSModeChange(ps *planState, b *planBuilder, s *targetCluster) {
	wanted := ps.Topology.Spec.TLS.Mode
	if !ps.stage.IsInstalled() || !ps.Topology.IssuesCertificates() && !ps.Topology.UsesCertManager() {
		return
	}
	for _, p := range s.pools {
		if p.live == nil {
			continue
		}
		for _, mode := range []string{regions.TLSBuiltin, regions.TLSCertManager, regions.TLSSecret} {
			if mode != wanted && p.anyPodRunsTemplate(func(template map[string]any) bool {
				return tlsModeOfTemplate(ps.Topology, s,
					template) == mode
			}) {
				b.addRefusal(ps.tlsModeChangeRefusal(b.plan.Deployment, s.name, mode))
				return
			}
		}
	}
}

// tlsModeOfTemplate returns "" for a template without certificates.
func tlsModeOfTemplate(t *regions.Topology, s *targetCluster, template map[string]any) string {
	direct, projected := certificateSecretMounts(t, template)
	switch certs := s.state.Certificates; {
	case projected:
		return regions.TLSCertManager
	case !direct:
		return ""
	case certs != nil && certs.OfOthers:
		return regions.TLSSecret
	}
	return regions.TLSBuiltin
}

func (ps *planState) tlsModeChangeRefusal(deployment, cluster, current string) Refusal {
	wanted := ps.Topology.Spec.TLS.Mode
	hint := fmt.Sprintf("keep `tls.mode: %s`. To use a different CA, install a new deployment under another name and migrate the data "+
		"with a backup", current)
	if ps.Profile.Certificates.Optional {
		hint = fmt.Sprintf("migrate in four stages; TLS is disabled during part of the migration. After each stage, run `quorate apply` "+
			"and update all clients. Under spec.tls, set (1) `mode: %s` with `certificates: %s`; (2) `mode: disabled`; (3) `mode: %s` "+
			"with `certificates: %s`; (4) your final settings", current, regions.CertificatesOptional, wanted, regions.CertificatesOptional)
	}
	return Refusal{
		Code: "issuer-changed", Cluster: cluster, Hint: hint,
		Message: fmt.Sprintf("%s: the replicas of %s have certificates from `tls.mode: %s`, but the topology sets `tls.mode: %s`. "+
			"Replicas with certificates from different CAs reject each other", cluster, deployment, current, wanted),
	}
}

package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// refuseTLSToggle refuses to enable or disable TLS in one run: replicas that require certificates cannot communicate with replicas
// that have none. If the database supports it, the migration goes through optional certificates.
func refuseTLSToggle(ps *planState, b *planBuilder, s *targetCluster) {
	if !ps.stage.IsInstalled() {
		return
	}
	for _, p := range s.pools {
		wanted := podTemplate(s.desiredStatefulSet(p.name))
		if p.live == nil || wanted == nil || ps.Profile.Certificates.Trusted == "" {
			continue
		}
		after := tlsLevelOf(ps.Topology, wanted)
		if p.anyPodRunsTemplate(func(template map[string]any) bool {
			return !areTLSLevelsCompatible(tlsLevelOf(ps.Topology, template), after)
		}) {
			b.addRefusal(ps.tlsToggleRefusal(b.plan.Deployment, s.name))
		}
	}
}

func (ps *planState) tlsToggleRefusal(deployment, cluster string) Refusal {
	mode := ps.Topology.Spec.TLS.Mode
	current, hint := "run without TLS, but the topology enables it",
		"set `tls: {mode: disabled}`. To enable TLS, install a new deployment under another name and migrate the data with a backup"
	if !ps.Topology.Secure() {
		current, hint = "use TLS, but the topology disables it", "set tls: {mode: "+regions.TLSBuiltin+"}"
	}
	if ps.Profile.Certificates.Optional {
		given := mode
		if !ps.Topology.Secure() {
			given = regions.TLSBuiltin
		}
		hint = fmt.Sprintf("migrate in two stages. First set tls: {mode: %s, certificates: %s}, run `quorate apply` and update all "+
			"clients. Then apply your final tls settings", given, regions.CertificatesOptional)
	}
	return Refusal{
		Code: "security-changed", Cluster: cluster, Hint: hint,
		Message: fmt.Sprintf("%s: the replicas of %s %s (spec.tls.mode: %s). Replicas with and without TLS cannot communicate, so a "+
			"rolling update is impossible", cluster, deployment, current, mode),
	}
}

func (p *pool) anyPodRunsTemplate(matches func(template map[string]any) bool) bool {
	return slices.ContainsFunc(p.live.Revisions, func(r regions.Revision) bool {
		return matches(r.Template) && slices.ContainsFunc(p.cluster.state.AllPods(), func(pod regions.PodState) bool {
			return pod.ID.Pool == p.name && pod.Revision == r.Name
		})
	})
}

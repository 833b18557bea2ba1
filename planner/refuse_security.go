package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// refuseChangedSecurity refuses to enable or disable TLS in one run: replicas that require certificates cannot communicate with replicas
// that have none. If the database supports it, the migration goes through optional certificates.
func refuseChangedSecurity(pic *picture, d *draft, s *site) {
	if !pic.initialised {
		return
	}
	for _, p := range s.pools {
		wanted := podTemplate(s.desiredSet(p.name))
		if p.live == nil || wanted == nil || pic.Profile.Certificates.Trusted == "" {
			continue
		}
		after := securityOf(pic.Topology, wanted)
		if p.anyRuns(func(template map[string]any) bool { return !understand(securityOf(pic.Topology, template), after) }) {
			d.refuse(pic.tlsToggleRefusal(d.plan.Deployment, s.name))
		}
	}
}

func (pic *picture) tlsToggleRefusal(deployment, cluster string) Refusal {
	mode := pic.Topology.Spec.TLS.Mode
	now, hint := "run without TLS, but the topology enables it",
		"set `tls: {mode: disabled}`. To enable TLS, install a new deployment under another name and migrate the data with a backup"
	if !pic.Topology.Secure() {
		now, hint = "use TLS, but the topology disables it", "set tls: {mode: "+regions.TLSBuiltin+"}"
	}
	if pic.Profile.Certificates.Optional {
		given := mode
		if !pic.Topology.Secure() {
			given = regions.TLSBuiltin
		}
		hint = fmt.Sprintf("migrate in two stages. First set tls: {mode: %s, certificates: %s}, run `quorate apply` and update all "+
			"clients. Then apply your final tls settings", given, regions.CertificatesOptional)
	}
	return Refusal{
		Code: "security-changed", Cluster: cluster, Hint: hint,
		Message: fmt.Sprintf("%s: the replicas of %s %s (spec.tls.mode: %s). Replicas with and without TLS cannot communicate, so a "+
			"rolling update is impossible", cluster, deployment, now, mode),
	}
}

func (p *pool) anyRuns(such func(template map[string]any) bool) bool {
	return slices.ContainsFunc(p.live.Revisions, func(r regions.Revision) bool {
		return such(r.Template) && slices.ContainsFunc(p.site.state.Pods, func(pod regions.PodState) bool {
			return pod.ID.Pool == p.name && pod.Revision == r.Name
		})
	})
}

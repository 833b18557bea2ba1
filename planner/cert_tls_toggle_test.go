package planner

import (
	"testing"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/lifecycle"
)

// Only the TLS level of the running pods counts, so reverting to it is not refused.
func TestTLSToggleRefusals(t *testing.T) {
	t.Parallel()
	template := func(level tlsLevel) map[string]any {
		spec := map[string]any{"containers": []any{}}
		if level != tlsDisabled {
			spec["volumes"] = []any{map[string]any{"name": "c", "secret": map[string]any{"secretName": "quorate-bank-certificates"}}}
		}
		template := map[string]any{"spec": spec}
		if level == tlsOptional {
			template["metadata"] = map[string]any{"annotations": map[string]any{optionalTLSAnnotation: regions.CertificatesOptional}}
		}
		return template
	}
	for name, test := range map[string]struct {
		running, wanted      tlsLevel
		initialised, refused bool
	}{
		"disabled to required":      {tlsDisabled, tlsRequired, true, true},
		"required to disabled":      {tlsRequired, tlsDisabled, true, true},
		"unchanged":                 {tlsRequired, tlsRequired, true, false},
		"before the initialisation": {tlsDisabled, tlsRequired, false, false},
		"disabled to optional":      {tlsDisabled, tlsOptional, true, false},
		"optional to required":      {tlsOptional, tlsRequired, true, false},
		"required to optional":      {tlsRequired, tlsOptional, true, false},
		"optional to disabled":      {tlsOptional, tlsDisabled, true, false},
	} {
		topology := &regions.Topology{Metadata: regions.Metadata{Name: "bank"}}
		stage := map[bool]lifecycle.Stage{true: lifecycle.Installed, false: lifecycle.CannotServe}[test.initialised]
		pic := &planState{stage: stage, Input: Input{
			Topology: topology, Profile: profiles.Profile{Certificates: profiles.Certificates{Trusted: "ca.crt"}},
		}}
		s := &targetCluster{name: "use1", desired: []map[string]any{{
			"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": map[string]any{"name": "bank"},
			"spec": map[string]any{"template": template(test.wanted)},
		}}}
		s.state.Pods = []regions.PodState{{ID: regions.ReplicaID{Cluster: "use1", Pool: "bank"}, Revision: "now"}}
		s.pools = []*pool{{cluster: s, name: "bank", live: &regions.StatefulSetState{Revisions: []regions.Revision{
			{Name: "now", Template: template(test.running)}, {Name: "next", Template: template(test.wanted)},
		}}}}
		d := &planBuilder{plan: &Plan{Deployment: "bank"}}
		refuseTLSToggle(pic, d, s)
		if refused := len(d.plan.Refusals) == 1 && d.plan.Refusals[0].Code == "security-changed" &&
			d.plan.Refusals[0].Hint != ""; refused != test.refused {
			t.Errorf("%s: %+v", name, d.plan.Refusals)
		}
	}
}

// tls.mode may change only while no replica has certificates, or to a user-provided Secret.
func TestTLSModeChangeRefusals(t *testing.T) {
	t.Parallel()
	const none = "disabled"
	secret := map[string]any{"name": "quorate-bank-certificates"}
	volumes := map[string]map[string]any{
		regions.TLSBuiltin:     {"secret": map[string]any{"secretName": secret["name"]}},
		regions.TLSSecret:      {"secret": map[string]any{"secretName": secret["name"]}},
		regions.TLSCertManager: {"projected": map[string]any{"sources": []any{map[string]any{"secret": secret}}}},
		none:                   {"emptyDir": map[string]any{}},
	}
	for running, volume := range volumes {
		for wanted := range volumes {
			s := &targetCluster{name: "use1"}
			s.state.Pods = []regions.PodState{{ID: regions.ReplicaID{Cluster: "use1", Pool: "bank"}, Revision: "now"}}
			s.state.Certificates = &regions.CertificatesState{OfOthers: running != regions.TLSBuiltin}
			s.pools = []*pool{{cluster: s, name: "bank", live: &regions.StatefulSetState{Revisions: []regions.Revision{
				{Name: "now", Template: map[string]any{"spec": map[string]any{"volumes": []any{volume}}}},
			}}}}
			topology := &regions.Topology{Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{TLS: regions.TLS{Mode: wanted}}}
			d := &planBuilder{plan: &Plan{Deployment: "bank"}}
			refuseTLSModeChange(&planState{stage: lifecycle.Installed, Input: Input{Topology: topology}}, d, s)
			refused := len(d.plan.Refusals) == 1 && d.plan.Refusals[0].Code == "issuer-changed"
			if want := running != none && wanted != none && wanted != regions.TLSSecret && running != wanted; refused != want {
				t.Errorf("from %s to %s: %+v", running, wanted, d.plan.Refusals)
			}
		}
	}
}

package planner

import (
	"testing"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/regions"
)

// Only the TLS level of the running pods counts, so reverting to it is not refused.
func TestRefuseChangedSecurity(t *testing.T) {
	t.Parallel()
	template := func(how security) map[string]any {
		spec := map[string]any{"containers": []any{}}
		if how != insecure {
			spec["volumes"] = []any{map[string]any{"name": "c", "secret": map[string]any{"secretName": "quorate-bank-certificates"}}}
		}
		template := map[string]any{"spec": spec}
		if how == eitherWay {
			template["metadata"] = map[string]any{"annotations": map[string]any{certificatesAnnotation: regions.CertificatesOptional}}
		}
		return template
	}
	for name, test := range map[string]struct {
		runs, wanted     security
		founded, refused bool
	}{
		"disabled to required":      {insecure, secure, true, true},
		"required to disabled":      {secure, insecure, true, true},
		"unchanged":                 {secure, secure, true, false},
		"before the initialisation": {insecure, secure, false, false},
		"disabled to optional":      {insecure, eitherWay, true, false},
		"optional to required":      {eitherWay, secure, true, false},
		"required to optional":      {secure, eitherWay, true, false},
		"optional to disabled":      {eitherWay, insecure, true, false},
	} {
		topology := &regions.Topology{Metadata: regions.Metadata{Name: "bank"}}
		pic := &picture{initialised: test.founded, Input: Input{
			Topology: topology, Profile: kustomize.Profile{Certificates: profiles.Certificates{Trusted: "ca.crt"}},
		}}
		s := &site{name: "use1", desired: []map[string]any{{
			"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": map[string]any{"name": "bank"},
			"spec": map[string]any{"template": template(test.wanted)},
		}}}
		s.state.Pods = []regions.PodState{{ID: regions.ReplicaID{Cluster: "use1", Pool: "bank"}, Revision: "now"}}
		s.pools = []*pool{{site: s, name: "bank", live: &regions.StatefulSetState{Revisions: []regions.Revision{
			{Name: "now", Template: template(test.runs)}, {Name: "next", Template: template(test.wanted)},
		}}}}
		d := &draft{plan: &Plan{Deployment: "bank"}}
		refuseChangedSecurity(pic, d, s)
		if refused := len(d.plan.Refusals) == 1 && d.plan.Refusals[0].Code == "security-changed" &&
			d.plan.Refusals[0].Hint != ""; refused != test.refused {
			t.Errorf("%s: %+v", name, d.plan.Refusals)
		}
	}
}

// tls.mode may change only while no replica has certificates, or to a user-provided Secret.
func TestRefuseOtherIssuer(t *testing.T) {
	t.Parallel()
	const none = "disabled"
	secret := map[string]any{"name": "quorate-bank-certificates"}
	volumes := map[string]map[string]any{
		regions.TLSBuiltin:     {"secret": map[string]any{"secretName": secret["name"]}},
		regions.TLSSecret:      {"secret": map[string]any{"secretName": secret["name"]}},
		regions.TLSCertManager: {"projected": map[string]any{"sources": []any{map[string]any{"secret": secret}}}},
		none:                   {"emptyDir": map[string]any{}},
	}
	for runs, volume := range volumes {
		for wanted := range volumes {
			s := &site{name: "use1"}
			s.state.Pods = []regions.PodState{{ID: regions.ReplicaID{Cluster: "use1", Pool: "bank"}, Revision: "now"}}
			s.state.Certificates = &regions.CertificatesState{OfOthers: runs != regions.TLSBuiltin}
			s.pools = []*pool{{site: s, name: "bank", live: &regions.StatefulSetState{Revisions: []regions.Revision{
				{Name: "now", Template: map[string]any{"spec": map[string]any{"volumes": []any{volume}}}},
			}}}}
			topology := &regions.Topology{Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{TLS: regions.TLS{Mode: wanted}}}
			d := &draft{plan: &Plan{Deployment: "bank"}}
			refuseOtherIssuer(&picture{initialised: true, Input: Input{Topology: topology}}, d, s)
			refused := len(d.plan.Refusals) == 1 && d.plan.Refusals[0].Code == "issuer-changed"
			if want := runs != none && wanted != none && wanted != regions.TLSSecret && runs != wanted; refused != want {
				t.Errorf("from %s to %s: %+v", runs, wanted, d.plan.Refusals)
			}
		}
	}
}

package planner

import (
	"crypto/rand"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// Whether certificates can be issued depends on the stored CA key, the running replicas and the requested rotation.
func TestWhoSigns(t *testing.T) {
	t.Parallel()
	authority := func() string {
		ca, err := certificates.NewCA("bank", time.Now(), rand.Reader)
		assert.NilError(t, err)
		return string(ca.Certificate())
	}
	own, other := authority(), authority()
	trusted, unknown := certificates.Trust{Trusted: own}, certificates.Trust{Told: []string{"use1 does not say"}}
	for name, test := range map[string]struct {
		runs, atStart, silent, gone bool
		ca                          CA
		rotation                    Rotation
		code                        string
	}{
		"a cluster stores the key":           {runs: true, ca: CA{Kept: own, Trust: trusted}},
		"key stored, replica trust unknown":  {runs: true, ca: CA{Kept: own, Trust: unknown}},
		"key of another CA":                  {runs: true, ca: CA{Kept: other, Trust: trusted}, code: "ca-foreign"},
		"key of another CA, nothing running": {ca: CA{Kept: other, Trust: trusted}},
		"the Secret is damaged":              {runs: true, ca: CA{Problem: "damaged", Trust: trusted}, code: "ca-unfit"},
		"reading the Secret is forbidden":    {runs: true, ca: CA{Unread: "forbidden", Trust: trusted}},
		"the key is lost":                    {runs: true, ca: CA{Trust: trusted}, code: codeLostCA},
		"the key is lost, and replaced":      {runs: true, ca: CA{Trust: trusted}, rotation: RotateAuthority},
		"key replaced, replica trust unknown": {
			runs: true, ca: CA{Trust: unknown}, rotation: RotateAuthority, code: "ca-unknown",
		},
		"an unreachable cluster may store the key": {runs: true, silent: true, ca: CA{Trust: trusted}, code: "ca-away"},
		"the replicas' keys are lost too":          {runs: true, gone: true, ca: CA{Trust: trusted}, rotation: RotateAuthority},
		"replica keys lost, trust loaded only at startup": {
			runs: true, gone: true, atStart: true, ca: CA{Trust: trusted}, rotation: RotateAuthority, code: "ca-keyless",
		},
		"CA key lost, trust loaded only at startup": {runs: true, atStart: true, ca: CA{Trust: trusted}, rotation: RotateAuthority},
		"only volumes remain":                       {ca: CA{}, code: "ca-gone"},
	} {
		topology := &regions.Topology{
			Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{
				Profile: "cockroachdb",
				TLS:     regions.TLS{Mode: regions.TLSBuiltin},
			},
		}
		topology.Spec.Regions = []regions.Region{{
			Name: "us", Clusters: []regions.Cluster{{Name: "use1", Namespace: "bank"}, {Name: "usw1", Namespace: "bank"}},
		}}
		mounted := map[string]any{"secret": map[string]any{"secretName": "quorate-bank-certificates"}}
		template := map[string]any{"spec": map[string]any{"volumes": []any{mounted}}}
		state := regions.ClusterState{
			Cluster: "use1", Certificates: &regions.CertificatesState{Gone: test.gone},
			Record: regions.Record{Exists: true, Database: regions.DatabaseRecord{Installed: "run"}},
			StatefulSets: []regions.StatefulSetState{{
				Name: "bank", CurrentRevision: "now", Revisions: []regions.Revision{{Name: "now", Template: template}},
			}},
		}
		if test.runs {
			state.Pods = []regions.PodState{{
				ID: regions.ReplicaID{Cluster: "use1", Pool: "bank"}, Revision: "now", Phase: "Running", Ready: true,
			}}
		}
		second := Observation{Cluster: "usw1", State: regions.ClusterState{Cluster: "usw1"}}
		if test.silent {
			second.Unreachable = "no answer"
		}
		test.ca.Asked = true
		in := Input{
			Topology: topology, Observed: []Observation{{Cluster: "use1", State: state}, second}, CA: test.ca, Rotation: test.rotation,
			Now:     time.Now(),
			Profile: kustomize.Profile{Certificates: profiles.Certificates{TrustedAtStart: test.atStart}},
		}
		refusal, code := RefusedCA(in), ""
		if refusal != nil {
			code = refusal.Code
			assert.Assert(t, refusal.Message != "" && refusal.Hint != "", "%s: %+v", name, refusal)
		}
		assert.Equal(t, code, test.code, name)
	}
}

// If a run crashed before verifying that the replicas present their certificates, the next run verifies it.
func TestUnprovenCertificates(t *testing.T) {
	t.Parallel()
	for run, steps := range map[string]int{"": 0, "20260301T120000Z-abcdef": 1} {
		chains := map[string]string{"node": "a certificate"}
		s := &site{
			name: "use1", state: regions.ClusterState{Cluster: "use1", Record: regions.Record{Trust: regions.TrustRecord{Unproven: run}}},
		}
		pic := &picture{sites: []*site{s}, Input: Input{Topology: &regions.Topology{}}}
		d := &draft{plan: &Plan{}}
		issueDue(pic, d, 0, 0)
		assert.Equal(t, len(d.plan.Steps), steps)

		s.state.Certificates = &regions.CertificatesState{Generation: certificates.MoveIssue, Chains: chains}
		d = &draft{plan: &Plan{}}
		issueDue(pic, d, certificates.MoveIssue, certificates.MoveIssue+1) // the next rotation phase also waits for it
		assert.Equal(t, len(d.plan.Steps), steps)
	}
}

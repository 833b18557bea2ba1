package planner

import (
	"crypto/rand"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// Whether certificates can be issued depends on the stored CA key, the running replicas and the requested rotation.
func TestCAKeyRefusals(t *testing.T) {
	t.Parallel()
	newCA := func() string {
		ca, err := certificates.NewCA("bank", time.Now(), rand.Reader)
		assert.NilError(t, err)
		return string(ca.Certificate())
	}
	own, other := newCA(), newCA()
	trusted, unknown := certificates.MajorityTrust{Trusted: own}, certificates.MajorityTrust{Reports: []string{"use1 does not say"}}
	for name, test := range map[string]struct {
		running, trustedAtStart, unreachable, keysLost bool
		ca                                             CA
		rotation                                       Rotation
		code                                           string
	}{
		"a cluster stores the key":           {running: true, ca: CA{Retained: own, Trust: trusted}},
		"key stored, replica trust unknown":  {running: true, ca: CA{Retained: own, Trust: unknown}},
		"key of another CA":                  {running: true, ca: CA{Retained: other, Trust: trusted}, code: "ca-foreign"},
		"key of another CA, nothing running": {ca: CA{Retained: other, Trust: trusted}},
		"the Secret is damaged":              {running: true, ca: CA{Problem: "damaged", Trust: trusted}, code: "ca-unfit"},
		"reading the Secret is forbidden":    {running: true, ca: CA{Unread: "forbidden", Trust: trusted}},
		"the key is lost":                    {running: true, ca: CA{Trust: trusted}, code: codeCAKeyLost},
		"the key is lost, and replaced":      {running: true, ca: CA{Trust: trusted}, rotation: RotateCA},
		"key replaced, replica trust unknown": {
			running: true, ca: CA{Trust: unknown}, rotation: RotateCA, code: "ca-unknown",
		},
		"an unreachable cluster may store the key": {running: true, unreachable: true, ca: CA{Trust: trusted}, code: "ca-away"},
		"the replicas' keys are lost too":          {running: true, keysLost: true, ca: CA{Trust: trusted}, rotation: RotateCA},
		"replica keys lost, trust loaded only at startup": {
			running: true, keysLost: true, trustedAtStart: true, ca: CA{Trust: trusted}, rotation: RotateCA, code: "ca-keyless",
		},
		"CA key lost, trust loaded only at startup": {running: true, trustedAtStart: true, ca: CA{Trust: trusted}, rotation: RotateCA},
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
			Cluster: "use1", Certificates: &regions.CertificatesState{IsMissing: test.keysLost},
			Stored: regions.StateConfigMap{Exists: true, Database: regions.DatabaseRecord{Installed: "run"}},
			StatefulSets: []regions.StatefulSetState{{
				Name: "bank", CurrentRevision: "now", Revisions: []regions.Revision{{Name: "now", Template: template}},
			}},
		}
		if test.running {
			state.Pods = []regions.PodState{{
				ID: regions.ReplicaID{Cluster: "use1", Pool: "bank"}, Revision: "now", Phase: "Running", Ready: true,
			}}
		}
		second := Observation{Cluster: "usw1", State: regions.ClusterState{Cluster: "usw1"}}
		if test.unreachable {
			second.Unreachable = "no answer"
		}
		test.ca.WasRead = true
		in := Input{
			Topology: topology, Observed: []Observation{{Cluster: "use1", State: state}, second}, CA: test.ca, Rotation: test.rotation,
			Now:     time.Now(),
			Profile: profiles.Profile{Certificates: profiles.Certificates{TrustedAtStart: test.trustedAtStart}},
		}
		refusal, code := CARefusal(in), ""
		if refusal != nil {
			code = refusal.Code
			assert.Assert(t, refusal.Message != "" && refusal.Hint != "", "%s: %+v", name, refusal)
		}
		assert.Equal(t, code, test.code, name)
	}
}

// If a run crashed before verifying that the replicas present their certificates, the next run verifies it.
func TestUnverifiedCertificatesAreVerifiedByNextRun(t *testing.T) {
	t.Parallel()
	for run, steps := range map[string]int{"": 0, "20260301T120000Z-abcdef": 1} {
		chains := map[string]string{"node": "a certificate"}
		s := &targetCluster{
			name: "use1", state: regions.ClusterState{
				Cluster: "use1",
				Stored:  regions.StateConfigMap{Trust: regions.TrustRecord{Unproven: run}},
			},
		}
		pic := &planState{clusters: []*targetCluster{s}, Input: Input{Topology: &regions.Topology{}}}
		d := &planBuilder{plan: &Plan{}}
		issueDueCertificates(pic, d, 0, 0)
		assert.Equal(t, len(d.plan.Steps), steps)

		s.state.Certificates = &regions.CertificatesState{Generation: certificates.PhaseReissue, Chains: chains}
		d = &planBuilder{plan: &Plan{}}
		issueDueCertificates(pic, d, certificates.PhaseReissue, certificates.PhaseReissue+1) // the next rotation phase also waits for it
		assert.Equal(t, len(d.plan.Steps), steps)
	}
}

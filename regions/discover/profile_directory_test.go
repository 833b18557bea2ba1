package discover

import (
	"io/fs"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func TestProposalUsesProfileDirectory(t *testing.T) {
	const profile = "{apiVersion: quorate.dev/v1alpha1, kind: Profile, name: mydb, model: quorum-group, ports: {client: 7000}, " +
		"certificates: {trusted: ca.crt, port: client, issued: [{file: node, user: node, server: true}]}}"
	open := func(string) (fs.FS, error) { return fstest.MapFS{"profile.yaml": {Data: []byte(profile)}}, nil }
	choices := Choices{Name: "db", Profile: "./mydb", OpenProfile: open, Base: "./base", Replicas: 1}
	p := Propose(choices, []Facts{newClusterFacts("a", "r1"), newClusterFacts("b", "r2"), newClusterFacts("c", "r3")}, nil)
	top, problems := load.ParseWithProfile(p.Text, "", open)
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	assert.Assert(t, top.HasIdentity() && top.IssuesCertificates() && top.Spec.Survive.Failure == regions.FailureRegion)
}

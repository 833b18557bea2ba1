package ownership

import (
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// parseClusters has one region per word. A word is an owner ID or one of the cases below.
func parseClusters(words string, installed bool) Clusters {
	c := Clusters{Topology: &regions.Topology{}}
	for i, word := range strings.Fields(words) {
		name := "c" + strconv.Itoa(i)
		c.Topology.Spec.Regions = append(c.Topology.Spec.Regions,
			regions.Region{Name: name, Clusters: []regions.Cluster{{Name: name, Replicas: 1}}})
		r := regions.StateConfigMap{Exists: true, Clusters: map[string]string{name: "uid"}, Owner: Encode(word)}
		r.Inventory = []regions.ObjectRef{{Kind: "Namespace"}, {Kind: "StatefulSet", Namespace: "bank"}}
		if installed {
			r.Inventory = append(r.Inventory, regions.ObjectRef{Kind: "Service", Namespace: "bank"})
		}
		switch word {
		case "unreachable":
			continue
		case "new":
			r.Clusters, r.Owner = nil, ""
		case "none":
			r.Owner = ""
		case "damaged":
			r.Owner = "{"
		}
		c.States = append(c.States, regions.ClusterState{Cluster: name, Namespace: "bank", Stored: r})
	}
	return c
}

func TestMajorityDecides(t *testing.T) {
	t.Parallel()
	strict, first, takeover := Claim{ID: "me"}, Claim{"me", []string{""}, false}, Claim{"me", []string{"", "other"}, false}
	later := Claim{ID: "me", MustBeRecorded: true}
	for _, test := range []struct {
		claim     Claim
		clusters  string
		installed bool
		want      string
	}{
		{strict, "me me other", true, ""},
		{strict, "me me unreachable", true, ""},
		{strict, "me new new", true, ""},
		{strict, "me other other", true, CodeWrongOwner},
		{strict, "me none none", true, CodeWrongOwner},
		{strict, "me none unreachable", true, CodeOwnerUnknown},
		{strict, "new new new", false, ""},
		{strict, "other other other", false, ""},
		{strict, "other unreachable unreachable", false, CodeOwnerUnknown},
		{later, "new new new", false, CodeWrongOwner},
		{later, "other other other", false, CodeWrongOwner},
		{later, "none none none", false, CodeWrongOwner},
		{later, "new unreachable unreachable", false, CodeOwnerUnknown},
		{later, "me me me", false, ""},
		{later, "me new new", true, ""},
		{later, "me me unreachable", true, ""},
		{first, "none none other", true, ""},
		{first, "other new new", true, CodeWrongOwner},
		{first, "other other none none", true, CodeOwnerUnknown},
		{first, "damaged damaged none", true, CodeOwnerUnknown},
		{takeover, "me other unreachable", true, ""},
		{takeover, "third third other", true, CodeWrongOwner},
		{Claim{}, "none none none", true, ""},
		{Claim{}, "other other none", true, CodeWrongOwner},
	} {
		got := ""
		if refusal := test.claim.Check(parseClusters(test.clusters, test.installed)); refusal != nil {
			got = refusal.Code
		}
		assert.Check(t, got == test.want, "%+v: got %q", test, got)
	}
}

func TestStoredFormat(t *testing.T) {
	t.Parallel()
	const stored = `{"format_version":"1.0","id":"a-1"}`
	assert.Equal(t, Encode("a-1"), stored)
	for text, want := range map[string]string{
		stored: "a-1", "": "", "null": unreadable,
		`{"format_version":"1.7","id":"a-1","since":3}`: "a-1",
		`{"format_version":"2.0","id":"a-1"}`:           unreadable,
		`{"format_version":"1.0","id":"\u001b[2J"}`:     unreadable,
	} {
		assert.Equal(t, RecordedID(regions.StateConfigMap{Owner: text}), want, text)
	}
}

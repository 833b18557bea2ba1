package state

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
)

func TestContainersNeedNodesNotNodesPerZone(t *testing.T) {
	two := []RequestedCluster{{Name: "a", Region: "r"}, {Name: "b", Region: "r"}}
	spec, err := Request{Clusters: two, Runtime: Containers}.Spec("s", 3, 2)
	if err != nil || spec.Nodes != 1 || spec.Runtime != Containers || spec.Clusters[0].NodesPerZone != 0 || spec.Clusters[0].PodCIDR != "" {
		t.Errorf("%+v, %v", spec, err)
	}
	eight := make([]RequestedCluster, 8)
	for i := range eight {
		eight[i] = RequestedCluster{Name: string(rune('a' + i)), Region: "r"}
	}
	var said strings.Builder
	for _, test := range []struct {
		name    string
		request Request
	}{
		{"nodes of a simulated sandbox", Request{Clusters: two, Nodes: 2}},
		{"two families without pods", Request{Clusters: two, DualStack: true}},
		{"an unknown runtime", Request{Clusters: two, Runtime: "docker"}},
		{"too many nodes", Request{Clusters: two, Runtime: Containers, Nodes: 9}},
		{"too many clusters", Request{Clusters: eight, Runtime: Containers}},
		{
			"a cluster named as a node", Request{
				Clusters: []RequestedCluster{{Name: "a", Region: "r"}, {Name: "a-n0", Region: "r"}}, Runtime: Containers,
			},
		},
		{"nodes per zone", Request{Clusters: []RequestedCluster{{Name: "a", Region: "r", NodesPerZone: 1}}, Runtime: Containers}},
	} {
		_, err := test.request.Spec("s", 3, 2)
		fmt.Fprintf(&said, "%s: %v\n", test.name, err)
	}
	golden.Assert(t, said.String(), "errors-containers.golden")
}

func TestSimulatedSandboxesAreWrittenAsBefore(t *testing.T) {
	spec, err := Request{Clusters: []RequestedCluster{{Name: "a", Region: "r"}}, Runtime: Simulated}.Spec("s", 3, 2)
	if err != nil {
		t.Fatal(err)
	}
	dir, err := testPaths(t).Sandbox("s")
	if err != nil {
		t.Fatal(err)
	}
	if err := dir.Save(spec); err != nil {
		t.Fatal(err)
	}
	read, err := dir.Load()
	if err != nil || read.Runtime != "" || read.Network != "" || !read.SameShape(spec) {
		t.Errorf("%+v, %v", read, err)
	}
}

func assign(t *testing.T, paths Paths, name string, inUse map[string]bool) (*Spec, error) {
	t.Helper()
	spec, err := Request{Clusters: []RequestedCluster{{Name: "a", Region: "r"}}, Runtime: Containers}.Spec(name, 1, 1)
	if err != nil {
		t.Fatal(err)
	}
	dir, err := paths.Sandbox(name)
	if err != nil {
		t.Fatal(err)
	}
	return spec, paths.AssignNetwork(t.Context(), dir, spec, func(plan addresses.Plan) error {
		if inUse[plan.Block().String()] {
			return fmt.Errorf("%w: by a test", ErrNetworkInUse)
		}
		return nil
	})
}

func TestEverySandboxHasANetworkOfItsOwn(t *testing.T) {
	paths, seen := testPaths(t), map[string]bool{}
	inUse := map[string]bool{"198.18.64.0/18": true, "198.19.192.0/18": true}
	for i := range 6 {
		spec, err := assign(t, paths, fmt.Sprintf("s%d", i), inUse)
		if err != nil || seen[spec.Network] || inUse[spec.Network] {
			t.Fatalf("sandbox %d: %s, %v", i, spec.Network, err)
		}
		seen[spec.Network] = true
		if !strings.HasSuffix(spec.Clusters[0].PodCIDR, "/21") || spec.Clusters[0].ServiceCIDR == "" || spec.Clusters[0].NodeCIDR == "" {
			t.Errorf("networks of the cluster: %+v", spec.Clusters[0])
		}
	}
	_, err := assign(t, paths, "one-too-many", inUse)
	golden.Assert(t, fmt.Sprintf("%v\n", err), "errors-no-network-left.golden")
}

func TestOutsidePlacesAreNamedApart(t *testing.T) {
	spec := &Spec{Clusters: []Cluster{{Name: "a"}}}
	if err := spec.CheckOutside("client"); err != nil {
		t.Error(err)
	}
	for _, bad := range []string{"", "a", "a-n3", "A", "x/y"} {
		if err := spec.CheckOutside(bad); err == nil {
			t.Errorf("the place %q was accepted", bad)
		}
	}
}

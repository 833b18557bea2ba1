package load

import (
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

const identityTopologyYAML = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: ./profile
  base: ./base
  identity: enabled
  dns: {zone: db.example.com}
  regions:
    - {name: a, clusters: [{name: one, replicas: 2, replicaIDBase: 100}]}
    - {name: b, clusters: [{name: two, pools: {meta: 1, store: 1}, replicaIDBases: {meta: 20, store: 30}}]}
`

const identityProfileYAML = `apiVersion: quorate.dev/v1alpha1
kind: Profile
name: store
model: none
identity:
  replicaIDs: {min: 1, max: 255}
  peerList: {entry: "server.{id}={host}", separator: " "}
`

// parseIdentityTopology replaces pairs of strings in both the topology and its profile.
func parseIdentityTopology(edits ...string) (*regions.Topology, regions.Problems) {
	edit := strings.NewReplacer(edits...).Replace
	return ParseWithProfile([]byte(edit(identityTopologyYAML)), "topology.yaml", func(string) (fs.FS, error) {
		return fstest.MapFS{"profile.yaml": {Data: []byte(edit(identityProfileYAML))}}, nil
	})
}

func TestIdentityValidation(t *testing.T) {
	const (
		enabled, fileOnly = "identity: enabled", "identity: enabled\n  replicaIDVariable: disabled"
		one, two          = "spec.regions[0].clusters[0].", "spec.regions[1].clusters[0]."
	)
	peerList := func(fields string) []string { return []string{enabled, enabled + "\n  peerList: {" + fields + "}"} }
	for name, tt := range map[string]struct {
		edits      []string
		code, path string
	}{
		"valid":                   {},
		"ten replicas":            {edits: []string{"replicas: 2", "replicas: 10"}},
		"any base with the file":  {edits: []string{enabled, fileOnly, "replicas: 2", "replicas: 12", "Base: 100", "Base: 8"}},
		"highest ID":              {edits: []string{"replicas: 2", "replicas: 6", "Base: 100", "Base: 250"}},
		"explicitly disabled":     {edits: []string{"./profile", "generic", enabled, "identity: disabled"}},
		"required by the profile": {[]string{enabled, "identity: disabled"}, codeIdentityRequired, "spec.identity"},
		"base without identity":   {[]string{"./profile", "generic", enabled, ""}, codeIdentityRequired, one + "replicaIDBase"},
		"no DNS zone":             {[]string{"./profile", "generic", "zone: db.example.com", ""}, codeMissingDNSZone, "spec.dns.zone"},
		"built-in manifests":      {[]string{"./profile", "etcd\n  tls: {mode: disabled}"}, codeNotForProfile, "spec.identity"},
		"no base":                 {[]string{", replicaIDBase: 100", ""}, codeMissingReplicaIDBase, one + "replicaIDBase"},
		"no base for a pool":      {[]string{", store: 30", ""}, codeMissingReplicaIDBase, two + "replicaIDBases.store"},
		"base of no pool":         {[]string{"store: 30", "store: 30, other: 40"}, codeInvalidReplicaID, two + "replicaIDBases.other"},
		"one base for pools":      {[]string{"pools:", "replicaIDBase: 50, pools:"}, codeInvalidReplicaID, two + "replicaIDBase"},
		"below the range":         {[]string{"Base: 100", "Base: 0"}, codeInvalidReplicaID, one + "replicaIDBase"},
		"above the range": {
			[]string{"replicas: 2", "replicas: 7", "Base: 100", "Base: 250"}, codeInvalidReplicaID, one + "replicaIDBase",
		},
		"overflow":           {[]string{"Base: 100", "Base: 9223372036854775807"}, codeInvalidReplicaID, one + "replicaIDBase"},
		"no multiple of ten": {[]string{"Base: 100", "Base: 101"}, codeInvalidReplicaID, one + "replicaIDBase"},
		"eleven replicas":    {[]string{"replicas: 2", "replicas: 11"}, codeInvalidReplicaID, one + "replicaIDBase"},
		"same base":          {[]string{"store: 30", "store: 20"}, codeOverlappingReplicaIDs, two + "replicaIDBases.store"},
		"overlap": {
			[]string{enabled, fileOnly, "Base: 100", "Base: 19"}, codeOverlappingReplicaIDs, two + "replicaIDBases.meta",
		},
		"unknown placeholder": {peerList(`entry: "{host}:{peerPort}"`), codeInvalidPeerList, "spec.peerList.entry"},
		"no port":             {peerList(`entry: "{host}:{port}"`), codeInvalidPeerList, "spec.peerList.entry"},
		"entry not unique":    {peerList(`entry: "{pod}"`), codeInvalidPeerList, "spec.peerList.entry"},
		"unknown pool":        {peerList(`pools: [mta]`), codeInvalidPeerList, "spec.peerList.pools[0]"},
		"peer list too long": {
			[]string{"./profile", "generic", "replicas: 2", "replicas: 1000", enabled, fileOnly + "\n  peerList: {entry: '" +
				strings.Repeat("{host}", 9) + "'}"},
			codeInvalidPeerList, "spec.peerList",
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, problems := parseIdentityTopology(tt.edits...)
			got := lists.Map(problems.Errors(), func(p regions.Problem) string { return p.Code + " " + p.Path })
			if tt.code == "" {
				assert.Equal(t, len(got), 0, "%v", problems)
				return
			}
			assert.DeepEqual(t, got, []string{tt.code + " " + tt.path})
		})
	}
}

func TestPeerEntries(t *testing.T) {
	top, _ := parseIdentityTopology()
	assert.Equal(t, strings.Join(top.PeerEntries()), "server.20=meta-0.two.db.example.com server.30=store-0.two.db.example.com "+
		"server.100=db-0.one.db.example.com server.101=db-1.one.db.example.com")
	top.Spec.PeerList = &regions.PeerList{Entry: "{id}:{pod}/{cluster}/{region}", Separator: ";", Pools: []string{"db"}}
	assert.Equal(t, strings.Join(top.PeerEntries()), "100:db-0/one/a;101:db-1/one/a")
}

// A recorded topology is parsed without its profile, and must keep the bases, including 0.
func TestReplicaIDBasesSurviveCanonicalYAML(t *testing.T) {
	top, _ := parseIdentityTopology("Base: 100", "Base: 0", "min: 1", "min: 0")
	text, err := CanonicalYAML(top)
	assert.NilError(t, err)
	again, problems := Parse(text, "")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	assert.DeepEqual(t, again.ReplicaIDRanges(), top.ReplicaIDRanges())
	assert.Equal(t, again.ExpandReplicaID("server.{id}", regions.ReplicaID{Cluster: "one", Pool: "db", Ordinal: 4}), "server.4")
}

func TestUpdatedReplicaIDs(t *testing.T) {
	top, _ := parseIdentityTopology()
	recording := func(ranges ...regions.ReplicaIDRange) regions.ClusterState {
		return regions.ClusterState{Stored: regions.StateConfigMap{Clusters: map[string]string{"one": "uid"}, ReplicaIDs: ranges}}
	}
	removed, forged := regions.ReplicaIDRange{Cluster: "gone", Pool: "db", Base: 40, Count: 2},
		regions.ReplicaIDRange{Cluster: "forged", Pool: "db", Base: 50, Count: 1}
	states := []regions.ClusterState{
		recording(removed, regions.ReplicaIDRange{Cluster: "one", Pool: "db", Base: 100, Count: 5}),
		recording(removed, regions.ReplicaIDRange{Cluster: "one", Pool: "db", Base: 100, Count: 4}),
		recording(forged, forged, forged),
		{}, // new clusters have no vote
		{},
	}
	assert.DeepEqual(t, regions.UpdatedReplicaIDs(top, nil, states),
		regions.ReplicaIDRanges{
			removed,
			{Cluster: "one", Pool: "db", Base: 100, Count: 4},
			{Cluster: "two", Pool: "meta", Base: 20, Count: 1},
			{Cluster: "two", Pool: "store", Base: 30, Count: 1},
		})
}

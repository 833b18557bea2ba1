package simulator

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// testTopology describes the topology file of a test.
type testTopology struct {
	database    string // the profile name; defaults to cockroachdb
	directory   string // a profile in testdata/profiles, used instead of database
	image       string
	replicas    map[string]int
	soak        string
	perZone     bool             // one StatefulSet per availability zone
	adopted     *adoptedDatabase // nil uses the profile's manifests
	editProfile func(*profiles.Profile)
	edit        func(*regions.Topology)
}

func cockroachTopology(image string) testTopology {
	return testTopology{image: image, soak: "30s", replicas: map[string]int{"east": 3, "west": 3, "north": 3}}
}

const (
	imageV1     = "cockroachdb/cockroach:v1"
	imageV2     = "cockroachdb/cockroach:v2"
	imageBroken = "cockroachdb/cockroach:broken"
	imageV3     = "cockroachdb/cockroach:v3"
)

// rolloutOrder is the update order of the clusters. It deliberately differs from both file order and alphabetical order.
var rolloutOrder = []string{"west", "east", "north"}

func (w testTopology) buildTopology(t testing.TB) *regions.Topology {
	t.Helper()
	if w.adopted != nil {
		return w.parseAndEdit(t, w.adoptedTopologyYAML())
	}
	if w.directory != "" {
		return w.parseAndEdit(t, w.directoryTopologyYAML())
	}
	if w.database == "postgres" {
		return w.parseAndEdit(t, w.postgresTopologyYAML())
	}
	var text strings.Builder
	fmt.Fprintf(&text, `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: %s
  image: %s
  storage: {size: 1Gi, className: standard}
  resources: {requests: {cpu: "1", memory: 1Gi}, limits: {cpu: "1", memory: 1Gi}}
  survive: {failure: region%s}
  tls: {mode: disabled}
  dns: {zone: bank.example.com, publish: [{serve: {listen: "0.0.0.0:53"}}]}
  locality: {zone: %s}
  rollout: {order: [r-west, r-east, r-north], canary: {replicas: 1, soak: 2m}, soak: %s, timeout: 5m}
  regions:
`, w.profileName(), w.image, w.votersYAML(), w.zoneLocalityMode(), w.soak)
	for _, name := range []string{"north", "east", "west"} {
		fmt.Fprintf(&text, "    - {name: r-%s, clusters: [{name: %s, replicas: %d, zones: [%s-a, %s-b, %s-c]}]}\n",
			name, name, w.replicas[name], name, name, name)
	}
	if w.database == "etcd" {
		text.WriteString("  membership: static\n")
	}
	return w.parseAndEdit(t, text.String())
}

// topologyCache maps the text of a valid topology file to the parsed topology.
var topologyCache sync.Map

func (w testTopology) parseAndEdit(t testing.TB, text string) *regions.Topology {
	t.Helper()
	parsed, found := topologyCache.Load(text)
	if !found {
		topology, problems := load.ParseWithProfile([]byte(text), "topology.yaml", openTestProfile)
		if errs := problems.Errors(); len(errs) > 0 {
			t.Fatalf("topology: %v", errs)
		}
		parsed, _ = topologyCache.LoadOrStore(text, topology)
	}
	topology := *parsed.(*regions.Topology)
	unshare(reflect.ValueOf(&topology.Spec).Elem())
	if w.edit != nil {
		w.edit(&topology)
	}
	return &topology
}

// unshare turns a shallow copy into a deep copy, by replacing every pointer, slice and map in it.
func unshare(v reflect.Value) {
	deepCopy := func(from reflect.Value) reflect.Value {
		to := reflect.New(from.Type()).Elem()
		to.Set(from)
		unshare(to)
		return to
	}
	switch kind := v.Kind(); {
	case v.IsZero():
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			unshare(field)
		}
	case kind == reflect.Pointer:
		v.Set(deepCopy(v.Elem()).Addr())
	case kind == reflect.Interface:
		v.Set(deepCopy(v.Elem()))
	case kind == reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		for i := range v.Len() {
			unshare(v.Index(i))
		}
	case kind == reflect.Map:
		copied := reflect.MakeMap(v.Type())
		for key, value := range v.Seq2() {
			copied.SetMapIndex(key, deepCopy(value))
		}
		v.Set(copied)
	}
}

func (w testTopology) profileName() string { return cmp.Or(w.database, "cockroachdb") }

func (w testTopology) zoneLocalityMode() string {
	if w.perZone {
		return "statefulSetPerZone"
	}
	return "podLabel"
}

func (w testTopology) votersYAML() string {
	if w.database != "" {
		return "" // every etcd member votes
	}
	return ", voters: 5, whileUpdating: zone"
}

func (w testTopology) loadProfile(t testing.TB) profiles.Profile {
	t.Helper()
	return w.profileFor(w.buildTopology(t))
}

// profileFor returns the profile of an already parsed topology, with the test's changes.
func (w testTopology) profileFor(topology *regions.Topology) profiles.Profile {
	profile := cachedProfile(topology)
	if w.editProfile != nil {
		w.editProfile(&profile)
	}
	return profile
}

// profileCache maps a topology in JSON to its profile. Decoding a profile takes longer than planning a run.
var profileCache sync.Map

// cachedProfile returns a shallow copy: callers may replace its fields, but must not modify its maps, slices or pointers.
func cachedProfile(topology *regions.Topology) profiles.Profile {
	key := string(mustValue(json.Marshal(topology)))
	if topology.ProfileSource != nil {
		key += topology.ProfileSource.Digest
	}
	profile, found := profileCache.Load(key)
	if !found {
		profile = mustValue(kustomize.ProfileOf(topology))
		profileCache.Store(key, profile)
	}
	return profile.(profiles.Profile)
}

// etcdTopology has static membership.
func etcdTopology(image string) testTopology {
	return testTopology{database: "etcd", image: image, soak: "30s", replicas: map[string]int{"east": 1, "west": 1, "north": 1}}
}

// etcdMemberFlags returns the peer URL flag and, for static membership, --initial-cluster. It returns nil for other databases.
func etcdMemberFlags(topology *regions.Topology) []any {
	if topology.Spec.Profile != "etcd" {
		return nil
	}
	var names []string
	scheme := "http"
	if regions.RequiresCertificates(topology) {
		scheme = "https"
	}
	for _, r := range topology.Replicas() {
		names = append(names, fmt.Sprintf("%s.%s=%s://%s.%s.%s:2380", r.ID.Pod(), r.ID.Cluster, scheme, r.ID.Pod(), r.ID.Cluster,
			topology.Spec.DNS.Zone))
	}
	slices.Sort(names)
	if topology.HasDynamicMembership() {
		return []any{"--listen-peer-urls=" + scheme + "://0.0.0.0:2380"}
	}
	return []any{"--initial-cluster=" + strings.Join(names, ","), "--listen-peer-urls=" + scheme + "://0.0.0.0:2380"}
}

// minimalPodTemplate has only the fields that the engine and the planner read.
func minimalPodTemplate(topology *regions.Topology) map[string]any {
	container := map[string]any{"name": "db", "image": topology.Spec.Image, "command": etcdMemberFlags(topology)}
	if quota := topology.Spec.DataQuota; quota != "" {
		container["command"] = append(etcdMemberFlags(topology), fmt.Sprint("--quota-backend-bytes=", regions.QuantityBytes(quota)))
	}
	if topology.Spec.HelperImage != "" { // a restore needs to find the data directory
		container["command"] = append([]any{"etcd", "--data-dir=/var/lib/etcd/data"}, container["command"].([]any)...)
		container["volumeMounts"] = []any{map[string]any{"name": "data", "mountPath": "/var/lib/etcd"}}
	}
	if topology.HasDynamicMembership() {
		from := map[string]any{"configMapKeyRef": map[string]any{"name": regions.MemberListName(topology.Metadata.Name), "key": "list"}}
		if topology.HasStartupState() {
			from["configMapKeyRef"].(map[string]any)["key"] = regions.MemberJoinerKey
		}
		container["env"] = []any{map[string]any{"name": "ETCD_INITIAL_CLUSTER", "valueFrom": from}}
	}
	spec := map[string]any{"containers": []any{container}}
	template := map[string]any{"spec": spec}
	if topology.UsesCertManager() {
		source := map[string]any{"secret": map[string]any{"name": regions.CertificatesName(topology.Metadata.Name)}}
		spec["volumes"] = []any{map[string]any{"name": "certificates", "projected": map[string]any{"sources": []any{source}}}}
	} else if topology.Secure() {
		spec["volumes"] = []any{map[string]any{
			"name": "certificates", "secret": map[string]any{"secretName": regions.CertificatesName(topology.Metadata.Name)},
		}}
	}
	if topology.Secure() && !regions.RequiresCertificates(topology) {
		template["metadata"] = map[string]any{"annotations": map[string]any{"quorate.dev/tls": "optional"}}
	}
	return template
}

func pvcTemplatesFor(storage regions.Storage) []any {
	return []any{map[string]any{"metadata": map[string]any{"name": "data"}, "spec": map[string]any{
		"storageClassName": storage.ClassName, "resources": map[string]any{"requests": map[string]any{"storage": storage.Size}},
	}}}
}

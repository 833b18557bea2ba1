package fleet

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// wanted describes the topology file of a test.
type wanted struct {
	database string // the profile name; defaults to cockroachdb
	image    string
	replicas map[string]int
	soak     string
	perZone  bool // one StatefulSet per availability zone
	own      *own // nil uses the profile's manifests
	profile  func(*kustomize.Profile)
	edit     func(*regions.Topology)
}

func want(image string) wanted {
	return wanted{image: image, soak: "30s", replicas: map[string]int{"east": 3, "west": 3, "north": 3}}
}

const (
	imageOne   = "cockroachdb/cockroach:v1"
	imageTwo   = "cockroachdb/cockroach:v2"
	imageBad   = "cockroachdb/cockroach:broken"
	imageThree = "cockroachdb/cockroach:v3"
)

// rolloutOrder is the update order of the clusters. It deliberately differs from both file order and alphabetical order.
var rolloutOrder = []string{"west", "east", "north"}

func (w wanted) topology(t testing.TB) *regions.Topology {
	t.Helper()
	if w.own != nil {
		return w.parsed(t, w.ownText())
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
`, w.profileName(), w.image, w.votersText(), w.locality(), w.soak)
	for _, name := range []string{"north", "east", "west"} {
		fmt.Fprintf(&text, "    - {name: r-%s, clusters: [{name: %s, replicas: %d, zones: [%s-a, %s-b, %s-c]}]}\n",
			name, name, w.replicas[name], name, name, name)
	}
	return w.parsed(t, text.String())
}

func (w wanted) parsed(t testing.TB, text string) *regions.Topology {
	t.Helper()
	topology, problems := regions.Parse([]byte(text), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatalf("topology: %v", errs)
	}
	if w.edit != nil {
		w.edit(topology)
	}
	return topology
}

func (w wanted) profileName() string { return cmp.Or(w.database, "cockroachdb") }

func (w wanted) locality() string {
	if w.perZone {
		return "statefulSetPerZone"
	}
	return "podLabel"
}

func (w wanted) votersText() string {
	if w.database != "" {
		return "" // every etcd member votes
	}
	return ", voters: 5, whileUpdating: zone"
}

func (w wanted) loadProfile(t testing.TB) kustomize.Profile {
	t.Helper()
	return w.profileFor(w.topology(t))
}

// profileFor returns the profile of an already parsed topology, with the test's changes.
func (w wanted) profileFor(topology *regions.Topology) kustomize.Profile {
	profile := cachedProfile(topology)
	if w.profile != nil {
		w.profile(&profile)
	}
	return profile
}

// profileCache maps a topology in JSON to its profile. Decoding a profile takes longer than planning a run.
var profileCache sync.Map

// cachedProfile returns a shallow copy: callers may replace its fields, but must not modify its maps, slices or pointers.
func cachedProfile(topology *regions.Topology) kustomize.Profile {
	key := string(certain(json.Marshal(topology)))
	profile, found := profileCache.Load(key)
	if !found {
		profile = certain(kustomize.ProfileOf(topology))
		profileCache.Store(key, profile)
	}
	return profile.(kustomize.Profile)
}

func wantEtcd(image string) wanted {
	return wanted{database: "etcd", image: image, soak: "30s", replicas: map[string]int{"east": 1, "west": 1, "north": 1}}
}

// memberList returns the peer URL flag and, for static membership, --initial-cluster. It returns nil for other databases.
func memberList(topology *regions.Topology) []any {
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
	if topology.RunsListMembers() {
		return []any{"--listen-peer-urls=" + scheme + "://0.0.0.0:2380"}
	}
	return []any{"--initial-cluster=" + strings.Join(names, ","), "--listen-peer-urls=" + scheme + "://0.0.0.0:2380"}
}

// podTemplate has only the fields that the engine and the planner read.
func podTemplate(topology *regions.Topology) map[string]any {
	container := map[string]any{"name": "db", "image": topology.Spec.Image, "command": memberList(topology)}
	if quota := topology.Spec.DataQuota; quota != "" {
		container["command"] = append(memberList(topology), fmt.Sprint("--quota-backend-bytes=", regions.Bytes(quota)))
	}
	if topology.RunsListMembers() {
		from := map[string]any{"configMapKeyRef": map[string]any{"name": regions.MemberListName(topology.Metadata.Name), "key": "list"}}
		container["env"] = []any{map[string]any{"name": "ETCD_INITIAL_CLUSTER", "valueFrom": from}}
	}
	spec := map[string]any{"containers": []any{container}}
	template := map[string]any{"spec": spec}
	if topology.AsksCertManager() {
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

func volumeTemplates(storage regions.Storage) []any {
	return []any{map[string]any{"metadata": map[string]any{"name": "data"}, "spec": map[string]any{
		"storageClassName": storage.ClassName, "resources": map[string]any{"requests": map[string]any{"storage": storage.Size}},
	}}}
}

package session

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// placedTopologyYAML has every kind of workload. Each <PLACE> is where a test can add a field.
const placedTopologyYAML = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec: {<spec>
  profile: postgres, profileRevision: 2, image: "private.example.com/postgres-patroni:17.6",
  sidecars: {<sidecars> etcd: {<etcd> image: "private.example.com/etcd:v3.6.16"}},
  endpoints: {<endpoints> image: "public.example.com/haproxy:3.2"},
  evictionWebhook: {<webhook> image: "tools.example.com/quorate:v1.0.0"},
  storage: {size: 10Gi, className: ssd}, resources: {requests: {cpu: 2, memory: 4Gi}, limits: {memory: 4Gi}},
  readReplicaResources: {<readers> requests: {cpu: 1}},
  survive: {failure: region, whileUpdating: none}, locality: {zone: none},
  dns: {zone: db.example.com, publish: [{serve: {inCluster: {<dns>
    image: "tools.example.com/quorate:v1.0.0", forwarder: "public.example.com/coredns:v1.15.0"}}}]},
  regions: [
    {<region> name: r1, clusters: [{<cluster>
      name: c1, replicas: 1, readReplicas: 1, dnsServers: [127.96.0.9], podCIDRs: [127.1.0.0/16]}]},
    {name: r2, clusters: [{name: c2, replicas: 1, dnsServers: [127.96.0.9], podCIDRs: [127.2.0.0/16]}]},
    {name: r3, clusters: [{name: c3, replicas: 1, dnsServers: [127.96.0.9], podCIDRs: [127.3.0.0/16]}]}]}
`

func placedTopology(place, field string) string {
	text := strings.Replace(placedTopologyYAML, "<"+place+">", field+",", 1)
	for other := range strings.FieldsSeq("spec sidecars etcd endpoints webhook readers dns region cluster") {
		text = strings.Replace(text, "<"+other+">", "", 1)
	}
	return text
}

// workloadsWith returns the names of a cluster's workloads that contain a text.
func workloadsWith(t *testing.T, d *Deployment, cluster, text string) string {
	t.Helper()
	var names []string
	for _, object := range d.Desired[cluster] {
		encoded, err := json.Marshal(object["spec"])
		assert.NilError(t, err)
		if strings.Contains(string(encoded), text) {
			names = append(names, planner.RefOf(object).Name)
		}
	}
	return strings.Join(lists.SortedUnique(names), " ")
}

func TestHintsForMisplacedFieldsWorkWhenFollowed(t *testing.T) {
	t.Parallel()
	const all = "db db-proxy db-read quorate-dns-db quorate-drain-db"
	const secrets, env = `[{name: "marker"}]`, "[{name: A, value: marker}]"
	for _, tt := range []struct{ place, field, value, want string }{
		{"spec", "imagePullSecrets", secrets, all},
		{"spec", "priorityClassName", "marker", all},
		{"spec", "affinity", "{nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: " +
			"[{key: marker, operator: Exists}]}]}}}", all},
		{"spec", "extraEnv", env, "db db-read"},
		{"sidecars", "pullSecrets", secrets, all},
		{"region", "nodeSelector", "{pool: marker}", all},
		{"cluster", "tolerations", "[{key: marker, operator: Exists}]", all},
		{"endpoints", "nodeSelector", "{pool: marker}", "db-proxy"},
		{"endpoints", "resources", "{limits: {example.com/marker: 1}}", "db-proxy"},
		{"webhook", "env", env, "quorate-drain-db"},
		{"dns", "tolerations", "[{key: marker, operator: Exists}]", "quorate-dns-db"},
		{"dns", "env", env, "quorate-dns-db"},
		{"readers", "nodeSelector", "{pool: marker}", "db-read"},
		{"etcd", "nodeSelector", "{pool: marker}", "db"},
	} {
		t.Run(tt.place+" "+tt.field, func(t *testing.T) {
			t.Parallel()
			_, err := buildDeployment(t, placedTopology(tt.place, tt.field+": "+tt.value))
			invalid, isInvalid := errors.AsType[InvalidTopologyError](err)
			assert.Assert(t, isInvalid, err)
			at := lists.Filter(invalid.Problems, func(p regions.Problem) bool { return strings.HasSuffix(p.Path, "."+tt.field) })
			_, patches, found := strings.Cut(at[0].Hint, "patches: ")
			assert.Assert(t, found, at[0].Hint)
			owner := "spec"
			if strings.Contains(at[0].Hint, " cluster") {
				owner = "cluster"
			}
			d, err := buildDeployment(t, placedTopology(owner, "patches: "+strings.Replace(patches, "…", tt.value, 1)))
			assert.NilError(t, err)
			assert.Equal(t, workloadsWith(t, d, "c1", "marker"), tt.want)
			isLocal := tt.place == "cluster" || tt.place == "region" || tt.place == "readers"
			assert.Equal(t, workloadsWith(t, d, "c2", "marker") == "", isLocal)
			assert.Equal(t, len(d.findings), 0, "%v", d.findings)
		})
	}
}

// The usual patches would reorder the init containers, and append to a list that this profile does not have.
func TestHintsSuggestNoPatchThatFails(t *testing.T) {
	t.Parallel()
	for place, tt := range map[string]struct{ field, want string }{
		"etcd": {"env: []", "/initContainers/"}, "spec": {"extraArgs: []", "spec.parameters"},
	} {
		_, problems := load.Parse([]byte(placedTopology(place, tt.field)), "")
		hint := problems.Errors()[0].Hint
		assert.Assert(t, strings.Contains(hint, tt.want) && !strings.Contains(hint, "patches: ["), hint)
	}
}

func TestPullSecretWarning(t *testing.T) {
	t.Parallel()
	patch := func(target, at string) string {
		return "{target: {" + target + "}, patch: '- {op: add, path: " + at + "/imagePullSecrets, value: [{name: pull}]}'}"
	}
	const pod = "/spec/template/spec"
	for name, tt := range map[string]struct {
		patches string
		fixed   string // the workloads that have the Secret after following the hints; empty if there is no warning
	}{
		"all":                {patch("kind: StatefulSet|Deployment", pod), ""},
		"separate registry":  {patch("kind: StatefulSet", pod), ""},
		"read replicas":      {patch("kind: StatefulSet, name: db", pod), "db db-read"},
		"helper pods":        {patch("kind: Deployment", pod), "db db-proxy db-read quorate-dns-db quorate-drain-db"},
		"one of two images":  {patch("kind: Deployment, name: db-proxy", pod), "db db-proxy db-read quorate-dns-db quorate-drain-db"},
		"by service account": {patch("kind: ServiceAccount, name: db", "") + ", " + patch("kind: Deployment", pod), ""},
	} {
		t.Run(name, func(t *testing.T) {
			for round := 0; ; round++ { // a workload that gets the Secret can reveal another registry
				d, err := buildDeployment(t, placedTopology("spec", "patches: ["+tt.patches+"]"))
				assert.NilError(t, err)
				warnings := lists.Filter(d.Problems, func(p regions.Problem) bool { return p.Code == load.CodePullSecretMissing })
				if len(warnings) == 0 {
					assert.Equal(t, round == 0, tt.fixed == "")
					if round > 0 {
						assert.Equal(t, workloadsWith(t, d, "c1", `"name":"pull"`), tt.fixed)
					}
					return
				}
				assert.Assert(t, tt.fixed != "" && round < 3, "%v", warnings)
				for _, warning := range warnings {
					_, more, _ := strings.Cut(warning.Hint, "patches: [")
					tt.patches += ", " + strings.TrimSuffix(more, "]")
				}
			}
		})
	}
}

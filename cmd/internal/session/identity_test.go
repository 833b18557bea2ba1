package session

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const identityTopologyYAML = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: generic
  base: ./base
  identity: enabled
  dns: {zone: db.example.com, authorities: ["127.0.0.1:5399"]}
  regions:
    - {name: a, clusters: [{name: one, replicas: 1, replicaIDBase: 0}]}
    - {name: b, clusters: [{name: two, replicas: 2, replicaIDBase: 100}]}
    - {name: c, clusters: [{name: "on", replicas: 2, replicaIDBase: 20}]}
`

const identityBaseYAML = `apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, selector: {app: db}, publishNotReadyAddresses: true}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      initContainers: [{name: prepare, image: "store:v1", env: []}]
      containers:
        - name: store
          image: store:v1
          env: [{name: NODE, value: "node-$(QUORATE_REPLICA_ID)@$(QUORATE_HOST)"}]
          volumeMounts: [{name: data, mountPath: /data}]
        - {name: exporter, image: "exporter:v1"}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
`

// buildWithIdentity replaces pairs of strings in both the topology and the base.
func buildWithIdentity(t *testing.T, edits ...string) (*Deployment, error) {
	t.Helper()
	edit := strings.NewReplacer(edits...).Replace
	return buildDeployment(t, edit(identityTopologyYAML), "base/kustomization.yaml", "resources: [db.yaml]\n", "base/db.yaml",
		edit(identityBaseYAML))
}

func mustBuildWithIdentity(t *testing.T, edits ...string) *Deployment {
	t.Helper()
	d, err := buildWithIdentity(t, edits...)
	assert.NilError(t, err)
	return d
}

func builtPodSpec(t *testing.T, objects []map[string]any, pool string) corev1.PodSpec {
	t.Helper()
	spec := manifest.FindObject(objects, "StatefulSet", pool)["spec"].(map[string]any)
	pods, err := startup.ParsePodTemplate(spec["template"].(map[string]any), "", "", "")
	assert.NilError(t, err)
	return pods.Spec
}

// startContainer returns the variables of a replica's container as the kubelet resolves them, and its ConfigMap files by path.
func startContainer(t *testing.T, d *Deployment, id regions.ReplicaID, c corev1.Container) map[string]string {
	t.Helper()
	data := manifest.FindObject(d.Desired[id.Cluster], "ConfigMap", regions.IdentityConfigMapName(id.Pool))["data"].(map[string]any)
	fields := map[string]string{
		"metadata.name": id.Pod(), "metadata.labels['apps.kubernetes.io/pod-index']": fmt.Sprint(id.Ordinal),
		"metadata.labels['topology.kubernetes.io/zone']": "z1",
	}
	out := map[string]string{}
	expand := func(text string) string {
		for name, value := range out {
			text = strings.ReplaceAll(text, "$("+name+")", value)
		}
		return text
	}
	for _, e := range c.Env {
		switch from := e.ValueFrom; {
		case from == nil:
			out[e.Name] = expand(e.Value)
		case from.FieldRef != nil:
			out[e.Name] = fields[from.FieldRef.FieldPath]
		default:
			out[e.Name] = data[from.ConfigMapKeyRef.Key].(string)
		}
	}
	for _, m := range lists.Filter(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == regions.IdentityVolume }) {
		if m.SubPathExpr == "" {
			out[path.Join(m.MountPath, "peers")] = data["peers"].(string)
		} else {
			out[m.MountPath] = fmt.Sprint(data[expand(m.SubPathExpr)])
		}
	}
	return out
}

func TestIdentityReachesEveryContainer(t *testing.T) {
	addSidecar := "  patches:\n" + `    - patch: '{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {template: {spec: ` +
		`{containers: [{name: store, env: [{name: WHERE, value: $(QUORATE_REGION)}]}, {name: proxy, image: "proxy:v1"}]}}}}'` +
		"\n  regions:"
	d := mustBuildWithIdentity(t, "  regions:", addSidecar)
	plain := mustBuildWithIdentity(t, "  regions:", addSidecar, "identity: enabled", "identity: disabled")
	names := func(d *Deployment) []string {
		return lists.Map(builtPodSpec(t, d.Desired["one"], "db").Containers, func(c corev1.Container) string { return c.Name })
	}
	assert.DeepEqual(t, names(d), names(plain))
	assert.Equal(t, len(names(d)), 3)

	const peers = "0=db-0.one.Z,20=db-0.on.Z,21=db-1.on.Z,100=db-0.two.Z,101=db-1.two.Z"
	inZone := strings.NewReplacer("Z", "db.example.com").Replace
	for name, number := range map[string]string{"one/db-0": "0", "two/db-0": "100", "two/db-1": "101", "on/db-1": "21"} {
		id, err := regions.ParseReplicaID(name)
		assert.NilError(t, err)
		pod, host, region := builtPodSpec(t, d.Desired[id.Cluster], "db"), planner.Hostname(d.Topology, id), d.Topology.RegionOf(id.Cluster)
		for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
			want := map[string]string{
				"QUORATE_POD": id.Pod(), "QUORATE_ORDINAL": fmt.Sprint(id.Ordinal), "QUORATE_CLUSTER": id.Cluster, "QUORATE_REGION": region,
				"QUORATE_ZONE": "z1", "QUORATE_DNS_ZONE": "db.example.com", "QUORATE_HOST": host, "QUORATE_REPLICA_ID": number,
				"QUORATE_SEEDS": inZone("join-0.Z,join-1.Z,join-2.Z,join-3.Z,join-4.Z"), "QUORATE_PEERS": inZone(peers),
				"/etc/quorate/replica-id": number, "/etc/quorate/identity/peers": strings.ReplaceAll(inZone(peers), ",", "\n") + "\n",
			}
			if c.Name == "store" {
				want["NODE"], want["WHERE"] = "node-"+number+"@"+host, region
			}
			assert.DeepEqual(t, startContainer(t, d, id, c), want)
		}
	}
}

// A variable that cannot have the right value is not set, and a reference to it is reported.
func TestIdentityOmitsUnavailableVariables(t *testing.T) {
	d := mustBuildWithIdentity(t, "identity: enabled", "identity: enabled\n  replicaIDVariable: disabled\n  locality: {zone: none}",
		"replicas: 2, replicaIDBase: 100", "replicas: 12, replicaIDBase: 95")
	id := regions.ReplicaID{Cluster: "two", Pool: "db", Ordinal: 11}
	got := startContainer(t, d, id, builtPodSpec(t, d.Desired["two"], "db").Containers[0])
	assert.Equal(t, got["/etc/quorate/replica-id"], "106")
	assert.Equal(t, got["QUORATE_REPLICA_ID"]+got["QUORATE_ZONE"], "")
	assert.Assert(t, slices.ContainsFunc(d.Problems, func(p regions.Problem) bool { return p.Code == load.CodeUndefinedVariable }))
}

func TestIdentityConflictsWithTheManifests(t *testing.T) {
	for conflict, edit := range map[string][]string{
		"QUORATE_POD":           {"name: NODE", "name: QUORATE_POD"},
		"/etc/quorate/identity": {"mountPath: /data", "mountPath: /etc/quorate/identity"},
		regions.IdentityVolume:  {"      containers:", "      volumes: [{name: quorate-identity, emptyDir: {}}]\n      containers:"},
	} {
		_, err := buildWithIdentity(t, edit...)
		assert.ErrorContains(t, err, conflict)
	}
}

func TestIdentityWithAProfileDirectory(t *testing.T) {
	load := func(identity string) (*Deployment, error) {
		return buildDeployment(t, strings.Replace(identityTopologyYAML, "generic", "./store", 1), "base/kustomization.yaml",
			"resources: [db.yaml]\n", "base/db.yaml", identityBaseYAML, "store/profile.yaml",
			"apiVersion: quorate.dev/v1alpha1\nkind: Profile\nname: store\nmodel: none\nseedPort: 7000\nidentity: "+identity+"\n")
	}
	d, err := load(`{peerList: {entry: "{id}@{pod}.{cluster}:{port}", separator: " "}}`)
	assert.NilError(t, err)
	got := startContainer(t, d, regions.ReplicaID{Cluster: "one", Pool: "db"}, builtPodSpec(t, d.Desired["one"], "db").Containers[0])
	assert.Assert(t, strings.HasPrefix(got["QUORATE_PEERS"], "0@db-0.one:7000 20@db-0.on:7000 "), got["QUORATE_PEERS"])
	assert.Assert(t, strings.HasPrefix(got["QUORATE_JOIN"], "join-0.db.example.com:7000,"), got["QUORATE_JOIN"])

	_, err = load(`{peerList: {entry: "{hostname}"}}`)
	assert.ErrorContains(t, err, "identity.peerList.entry")
	_, err = load(`{replicaIDs: {min: -1, max: 255}}`)
	assert.ErrorContains(t, err, "identity.replicaIDs")
}

// A missing key must keep the container from starting, so no reference is optional.
func TestStartupStateReachesEveryContainer(t *testing.T) {
	load := func(topology string) (*Deployment, error) {
		return buildDeployment(t, topology, "base/kustomization.yaml", "resources: [db.yaml]\n", "base/db.yaml", identityBaseYAML,
			"store/profile.yaml", `{apiVersion: quorate.dev/v1alpha1, kind: Profile, name: store, model: quorum-group,
  members: {startupState: true, list: {argv: [a], format: json, member: id, address: host}},
  hooks: {healthCheck: {tables: [{name: health, argv: [a]}]}}}`)
	}
	topology := strings.Replace(identityTopologyYAML, "generic", "./store", 1)
	d, err := load(topology)
	assert.NilError(t, err)
	pod := builtPodSpec(t, d.Desired["one"], "db")
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		keys := map[string]string{}
		for _, e := range c.Env {
			if from := e.ValueFrom; from != nil && from.ConfigMapKeyRef != nil && from.ConfigMapKeyRef.Name == "quorate-db-members" {
				assert.Check(t, from.ConfigMapKeyRef.Optional == nil)
				keys[e.Name] = from.ConfigMapKeyRef.Key
			}
		}
		assert.DeepEqual(t, keys, map[string]string{
			"QUORATE_MEMBER_STATE": "state", "QUORATE_JOINER": "joiner", "QUORATE_MEMBERS": "list", "QUORATE_GENERATION": "generation",
		})
	}
	_, err = load(strings.Replace(topology, "identity: enabled", "identity: disabled", 1))
	assert.ErrorContains(t, err, "identity-required")
}

func TestIdentityMountsCertificatesOnlyInTheDatabaseContainer(t *testing.T) {
	d := mustBuildWithIdentity(t)
	top := *d.Topology
	top.Spec.TLS.Mode, top.Spec.Container = regions.TLSBuiltin, "exporter"
	r, err := d.render(&top)
	assert.NilError(t, err)
	built := build.All(r.Files, []string{r.Overlays[0].Dir})[0]
	assert.NilError(t, built.Err)
	pod := builtPodSpec(t, built.Objects, "db")
	assert.Equal(t, pod.Volumes[len(pod.Volumes)-1].Secret.SecretName, regions.CertificatesName("db"))
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		mounts := slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.MountPath == top.CertificatesDirectory() })
		assert.Equal(t, mounts, c.Name == "exporter", c.Name)
	}
}

// identityPlanSteps abbreviates a plan to its peer list updates and replica changes, without repetitions.
func identityPlanSteps(plan *planner.Plan) []string {
	var out []string
	for _, s := range plan.Steps {
		isPeerList := func(ref regions.ObjectRef) bool { return ref.Name == regions.IdentityConfigMapName("db") }
		switch {
		case slices.ContainsFunc(s.Payload.Objects, isPeerList):
			out = append(out, "peers")
		case s.Kind == planner.KindScale, s.Kind == planner.KindScaleDown:
			out = append(out, string(s.Kind))
		case s.Disruptive():
			out = append(out, "restart")
		}
	}
	return slices.Compact(out)
}

func TestPeerListChangesWithTheReplicas(t *testing.T) {
	installed := mustBuildWithIdentity(t)
	clusters := simulateDeployed(t, installed)
	assert.Assert(t, planner.Build(clusters.Observe(installed.OfflinePlanInput())).Empty())
	withRemoval, err := kustomize.LoadProfile("cockroachdb")
	assert.NilError(t, err)

	up, down := []string{"name: one, replicas: 1", "name: one, replicas: 3"}, []string{"name: two, replicas: 2", "name: two, replicas: 1"}
	upgrade := []string{"store:v1", "store:v2"}
	for name, tt := range map[string]struct{ edits, want []string }{
		"new format":             {[]string{"  regions:", "  peerList: {entry: '{host}'}\n  regions:"}, []string{"peers"}},
		"scale up":               {up, []string{"peers", "scale"}},
		"upgrade and scale up":   {slices.Concat(up, upgrade), []string{"restart", "peers", "scale"}},
		"scale down":             {down, []string{"shrink", "peers"}},
		"upgrade and scale down": {slices.Concat(down, upgrade), []string{"shrink", "peers", "restart"}},
		"all three":              {slices.Concat(up, down, upgrade), []string{"shrink", "restart", "peers", "scale"}},
	} {
		t.Run(name, func(t *testing.T) {
			in := clusters.Observe(mustBuildWithIdentity(t, tt.edits...).OfflinePlanInput())
			in.Profile.Members = withRemoval.Members
			assert.DeepEqual(t, identityPlanSteps(planner.Build(in)), tt.want)
		})
	}

	grown := mustBuildWithIdentity(t, slices.Concat(up, upgrade)...)
	in := clusters.Observe(grown.OfflinePlanInput())
	plan := planner.Build(in)
	assert.NilError(t, CheckPlanRunnable(plan))
	assert.NilError(t, clusters.RunSetup(t.Context(), in, plan))
	assert.Equal(t, len(clusters.Violations()), 0, "%v", clusters.Violations())
	in = clusters.Observe(grown.OfflinePlanInput())
	assert.Assert(t, planner.Build(in).Empty())
	for _, o := range in.Observed {
		assert.DeepEqual(t, o.State.Stored.ReplicaIDs, regions.ReplicaIDRanges{}.With(grown.Topology.ReplicaIDRanges()))
	}
}

func TestIdentityConfigMapDuringAnOutage(t *testing.T) {
	const goal = "  survive: {model: quorum-group}\n  regions:"
	clusters := simulateDeployed(t, mustBuildWithIdentity(t, "  regions:", goal))
	plan := func(unreachable string, edits ...string) *planner.Plan {
		in := clusters.Observe(mustBuildWithIdentity(t, append(edits, "  regions:", goal)...).OfflinePlanInput())
		for i, o := range in.Observed {
			if o.Cluster == unreachable {
				in.Observed[i] = planner.Observation{Cluster: o.Cluster, Unreachable: "timed out"}
			}
		}
		p := planner.Build(in)
		assertRefusals(t, p)
		return p
	}
	grown := plan("one", "name: one, replicas: 1", "name: one, replicas: 2")
	assert.Equal(t, len(identityPlanSteps(grown)), 0)
	assert.Assert(t, slices.ContainsFunc(grown.Held, func(s planner.DeferredStep) bool { return s.Step == "two/peers" }))

	disable := []string{"identity: enabled", "identity: disabled", "node-$(QUORATE_REPLICA_ID)@$(QUORATE_HOST)", "node"}
	assert.DeepEqual(t, identityPlanSteps(plan("", disable...)), []string{"restart", "peers"}) // pruned last
	assert.Equal(t, len(identityPlanSteps(plan("two", disable...))), 0)
}

func TestReplicaIDsAreNeverChangedOrReused(t *testing.T) {
	installed := mustBuildWithIdentity(t)
	clusters := simulateDeployed(t, installed)
	rebased := mustBuildWithIdentity(t, "replicaIDBase: 20", "replicaIDBase: 30")
	joined := mustBuildWithIdentity(t, "  regions:\n",
		"  regions:\n    - {name: d, clusters: [{name: four, replicas: 2, replicaIDBase: 40}]}\n")

	type edit func(*regions.ClusterState)
	in := func(names string, change edit) edit {
		return func(s *regions.ClusterState) {
			if slices.Contains(strings.Fields(names), s.Cluster) {
				change(s)
			}
		}
	}
	recording := func(cluster string, base int) edit {
		return func(s *regions.ClusterState) {
			s.Stored.ReplicaIDs = s.Stored.ReplicaIDs.With(regions.ReplicaIDRanges{{Cluster: cluster, Pool: "db", Base: base, Count: 1}})
		}
	}
	forget := func(s *regions.ClusterState) { s.Stored.ReplicaIDs = nil }
	for _, tt := range []struct {
		name    string
		desired *Deployment
		edit    edit
		codes   []string
	}{
		{"changed base", rebased, in("", nil), []string{"replica-id-changed"}},
		{"changed base, recorded only by the others", rebased, in("on", forget), []string{"replica-id-changed"}},
		{"changed base, recorded only by itself", rebased, in("one two", forget), []string{"replica-id-changed"}},
		{"changed base, recorded only by one other", rebased, in("on two", forget), nil},
		{"a majority outvotes the cluster itself", installed, in("on", recording("on", 70)), nil},
		{"IDs of a removed cluster", joined, in("one two", recording("gone", 41)), []string{"replica-id-reused"}},
		{"IDs that one cluster claims", joined, in("one", recording("gone", 41)), nil},
		{"a removed cluster returns", joined, in("one two", recording("four", 40)), nil},
		{"old server", installed, in("one", func(s *regions.ClusterState) { s.ServerVersion = "v1.27.9" }), []string{"server-too-old"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			input := clusters.Observe(tt.desired.OfflinePlanInput())
			top := *input.Topology
			top.Spec.Locality.Zone, input.Topology = "none", &top // podLabel has a version check of its own
			for i := range input.Observed {
				tt.edit(&input.Observed[i].State)
			}
			assertRefusals(t, planner.Build(input), tt.codes...)
		})
	}
}

func TestOwnManifestsGuideExampleInstalls(t *testing.T) {
	guide, err := os.ReadFile("../../../docs/guides/own-manifests.md")
	assert.NilError(t, err)
	file := func(name string) string {
		return string(regexp.MustCompile("(?s)```yaml\n# " + name + "\n(.*?)```").FindSubmatch(guide)[1])
	}
	d := mustBuildDeployment(t, file("topology.yaml"), "base/kustomization.yaml", "resources: [store.yaml]\n", "base/store.yaml",
		file("base/store.yaml"))
	assert.Equal(t, len(d.Problems.Warnings()), 0, "%v", d.Problems)
	assert.Assert(t, planner.Build(simulateDeployed(t, d).Observe(d.OfflinePlanInput())).Empty())
}

func TestDirectoryProfileGetsGeneratedSecretAndInitialState(t *testing.T) {
	t.Parallel()
	const profile = `{apiVersion: quorate.dev/v1alpha1, kind: Profile, name: store, model: quorum-group, container: store,
  generatedSecrets: [PASSWORD], hooks: {healthCheck: {tables: [{name: up, argv: [ctl, ping]}]}},
  members: {startupState: true, initialStateVariable: true, list: {argv: [ctl, members], format: json, member: id, address: host}}}`
	topology := strings.Replace(identityTopologyYAML, "profile: generic", "profile: ./profile\n  locality: {zone: none}", 1)
	d, err := buildDeployment(t, topology, "base/kustomization.yaml", "resources: [db.yaml]\n", "base/db.yaml", identityBaseYAML,
		"profile/profile.yaml", profile)
	assert.NilError(t, err)
	spec, sources := builtPodSpec(t, d.Desired["one"], "db"), map[string]string{}
	for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		for _, e := range c.Env {
			switch e.Name {
			case "PASSWORD":
				sources[c.Name+" secret"] = e.ValueFrom.SecretKeyRef.Name
			case "QUORATE_INITIAL_STATE":
				sources[c.Name] = e.ValueFrom.ConfigMapKeyRef.Key
			}
		}
	}
	assert.DeepEqual(t, sources, map[string]string{
		"prepare": "initial_state", "store": "initial_state", "exporter": "initial_state", "store secret": "quorate-db-generated",
	})
}

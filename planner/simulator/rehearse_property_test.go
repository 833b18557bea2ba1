package simulator_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions/load"
)

// topologyParams are the parameters of a generated topology file.
type topologyParams struct {
	profile, image, locality, failure, gateInterval string
	inClusterDNS                                    bool
	replicas                                        [][]int // by region, then by cluster
}

func (l topologyParams) topologyYAML() string {
	var out strings.Builder
	publish := `[{serve: {listen: "127.0.0.1:5300"}}]`
	if l.inClusterDNS {
		publish = `[{serve: {inCluster: {image: "example.com/quorate:1", forwarder: "example.com/coredns:1"}}}]`
	}
	fmt.Fprintf(&out, `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: %s
  image: example.com/db:%s
  storage: {size: 1Gi, className: standard}
  resources: {requests: {cpu: "1", memory: 1Gi}, limits: {cpu: "1", memory: 1Gi}}
  survive: {failure: %s}
  tls: {mode: disabled}
  dns: {zone: bank.example.com, publish: %s}
  locality: {zone: %s}
  rollout: {gateInterval: %s}
  regions:
`, l.profile, l.image, l.failure, publish, l.locality, l.gateInterval)
	for i, clusters := range l.replicas {
		fmt.Fprintf(&out, "    - name: r%d\n      clusters:\n", i)
		for j, n := range clusters {
			servers := ""
			if l.inClusterDNS {
				servers = fmt.Sprintf(`, dnsServers: [10.96.0.53], podCIDRs: [10.%d%d.0.0/16], apiServer: "https://192.0.2.%d%d"`, i+1,
					j, i+1, j)
			}
			fmt.Fprintf(&out, "        - {name: c%d%d, replicas: %d, zones: [z%d%da, z%d%db, z%d%dc]%s}\n", i, j, n, i, j, i, j, i, j,
				servers)
		}
	}
	return out.String()
}

// plannerInput parses, renders and builds the topology as the CLI does. It returns false if validation fails.
func (l topologyParams) plannerInput(t testing.TB) (planner.Input, bool) {
	topology, problems := load.Parse([]byte(l.topologyYAML()), "topology.yaml")
	if len(problems.Errors()) > 0 {
		return planner.Input{}, false
	}
	profile, err := kustomize.LoadProfile(l.profile)
	if err != nil {
		t.Fatal(err)
	}
	rendering, err := kustomize.Render(topology, profile, nil)
	if err != nil {
		t.Fatal(err)
	}
	in := planner.Input{Topology: topology, Profile: profile, Desired: map[string][]map[string]any{}}
	var dirs []string
	for _, overlay := range rendering.Overlays {
		dirs = append(dirs, overlay.Dir)
	}
	for i, built := range build.All(rendering.Files, dirs) {
		if built.Err != nil {
			t.Fatal(built.Err)
		}
		in.Desired[rendering.Overlays[i].Cluster] = built.Objects
	}
	return in, true
}

func drawTopologyParams(t *rapid.T) topologyParams {
	l := topologyParams{
		profile:      rapid.SampledFrom([]string{"cockroachdb", "etcd"}).Draw(t, "profile"),
		locality:     rapid.SampledFrom([]string{"podLabel", "statefulSetPerZone"}).Draw(t, "locality"),
		failure:      rapid.SampledFrom([]string{"node", "zone", "region"}).Draw(t, "failure"),
		inClusterDNS: rapid.Bool().Draw(t, "name servers inside"),
		gateInterval: rapid.SampledFrom([]string{"300ms", "20s"}).Draw(t, "gate interval"),
		image:        "v1.1.0",
	}
	for range rapid.IntRange(1, 4).Draw(t, "regions") {
		l.replicas = append(l.replicas, rapid.SliceOfN(rapid.IntRange(1, 4), 1, 2).Draw(t, "replicas"))
	}
	return l
}

// Every valid topology can be installed, upgraded and scaled up in the simulator, without a refusal or an invariant violation, and the
// next plan is empty.
func TestRehearseAnyValidTopology(t *testing.T) {
	t.Parallel()
	random, tried := rapid.Custom(drawTopologyParams), 0
	for seed := 1; tried < simulator.SeedCount(t)/5; seed++ {
		l := random.Example(seed)
		in, valid := l.plannerInput(t)
		if !valid {
			continue
		}
		tried++
		t.Logf("seed %d: %+v", seed, l)
		sim := simulator.New(in.Topology, simulator.Assumptions{Start: time.Unix(0, 0), Restart: 20 * time.Second})
		mustRehearse(t, sim, in, "install")
		l.image = "v1.1.1"
		if in, valid = l.plannerInput(t); valid {
			mustRehearse(t, sim, in, "upgrade")
		}
		l.replicas[0][0]++
		if in, valid = l.plannerInput(t); valid && l.profile != "etcd" { // etcd has static membership here
			mustRehearse(t, sim, in, "grow")
		}
	}
}

func mustRehearse(t testing.TB, sim *simulator.Simulator, in planner.Input, run string) {
	t.Helper()
	observed := sim.Observe(in)
	plan := planner.Build(observed)
	if len(plan.Refusals) > 0 {
		t.Fatalf("%s is refused: %+v", run, plan.Refusals)
	}
	if err := sim.Run(context.Background(), observed, plan, run, func(rollout.Event) {}); err != nil {
		if stopped, ok := errors.AsType[*rollout.StoppedError](err); ok {
			t.Fatalf("%s: %s", run, stopped.Report())
		}
		t.Fatalf("%s: %v", run, err)
	}
	if violations := sim.Violations(); len(violations) > 0 {
		t.Fatalf("%s violated invariants: %q", run, violations)
	}
	if remaining := planner.Build(sim.Observe(in)); !remaining.Empty() {
		t.Fatalf("%s leaves steps: %+v, refusals %+v", run, remaining.Steps, remaining.Refusals)
	}
}

// A database scales up to several times its size. Replicas that have not joined yet must not count as voters.
func TestRehearseScaleUpIntoMoreRegions(t *testing.T) {
	t.Parallel()
	l := topologyParams{
		profile: "cockroachdb", image: "v1.1.0", locality: "podLabel", failure: "zone", gateInterval: "20s",
		replicas: [][]int{{3}},
	}
	in, _ := l.plannerInput(t)
	sim := simulator.New(in.Topology, simulator.Assumptions{Start: time.Unix(0, 0), Restart: 20 * time.Second})
	mustRehearse(t, sim, in, "install")
	l.replicas = [][]int{{3}, {3}, {3}}
	in, _ = l.plannerInput(t)
	mustRehearse(t, sim, in, "grow")
}

// The replicas of an adopted database advertise their own DNS names, and the database reports them by those names.
func TestRehearseCustomAdvertisedNames(t *testing.T) {
	t.Parallel()
	l := topologyParams{
		profile: "cockroachdb", image: "v1.1.0", locality: "podLabel", failure: "region", gateInterval: "20s", replicas: [][]int{
			{3},
			{3},
			{3},
		},
	}
	in, _ := l.plannerInput(t)
	in.Topology.Spec.Advertised = "{pod}.cockroachdb.{namespace}.svc.{cluster}.example"
	mustRehearse(t, simulator.New(in.Topology, simulator.Assumptions{Start: time.Unix(0, 0), Restart: 20 * time.Second}), in, "install")
}

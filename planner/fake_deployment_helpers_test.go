package planner_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// testingT is implemented by *testing.T and *rapid.T.
type testingT interface {
	Helper()
	Fatalf(format string, args ...any)
}

// fakeDeployment is an in-memory deployment with all its clusters. It provides the planner's input, and fakeEngine executes plans on it.
type fakeDeployment struct {
	testingT
	topology   *regions.Topology
	profile    profiles.Profile
	image      string   // the desired image, which represents the whole pod template
	configMaps []string // names of ConfigMaps in every overlay
	clusters   map[string]*fakeCluster
}

type fakeCluster struct {
	state        regions.ClusterState // excludes what is derived from the fields below
	unreachable  string
	objects      map[regions.ObjectRef]map[string]any // all except StatefulSets
	statefulSets map[string]*fakeStatefulSet
	coOwners     []string // other field managers of every object
	edit         func(*regions.ObjectState)
	onDelete     bool
	dnsServer    fakeDNSServer
}

type fakeStatefulSet struct {
	replicas, partition int
	image, current      string   // the live template and the current revision
	history             []string // templates, oldest first
	ordered             bool     // OrderedReady
	managers            []string // field managers of replicas and partition
	pods                map[int]*fakePod
	pvcs                int // PVCs exist below this ordinal
	staleRevision       string
	released            bool   // the partition has no field manager
	memberList          string // the argument that lists all members
}

type fakePod struct {
	image       string
	ready       bool
	reason      string // if unready: "" (running), "terminating" or a waiting reason
	incarnation int    // number of earlier pods of this replica
}

// profileCache maps names to profiles, which are slow to decode. Tests must not modify a profile's maps, slices or pointers.
var profileCache sync.Map

func newFakeDeployment(f testingT, t *regions.Topology, image string) *fakeDeployment {
	f.Helper()
	profile, found := profileCache.Load(t.Spec.Profile)
	if !found {
		var err error
		if profile, err = kustomize.LoadProfile(t.Spec.Profile); err != nil {
			f.Fatalf("load profile: %v", err)
		}
		profileCache.Store(t.Spec.Profile, profile)
	}
	w := &fakeDeployment{testingT: f, topology: t, profile: profile.(profiles.Profile), image: image, clusters: map[string]*fakeCluster{}}
	w.addMissingClusters()
	return w
}

// addMissingClusters adds an empty fakeCluster for each new cluster in the topology.
func (w *fakeDeployment) addMissingClusters() {
	for _, c := range w.topology.OrderedClusters() {
		if w.clusters[c.Name] != nil {
			continue
		}
		state := regions.ClusterState{
			Cluster: c.Name, Region: w.topology.RegionOf(c.Name), Namespace: c.Namespace,
			ServerVersion: "v1.37.2", UID: "uid-" + c.Name, Sandbox: true,
		}
		for i, zone := range c.Zones {
			state.Nodes = append(state.Nodes, regions.NodeState{
				Name: fmt.Sprint("node-", i), Zone: zone, Region: state.Region, Ready: true,
			})
		}
		w.clusters[c.Name] = &fakeCluster{
			state: state, objects: map[regions.ObjectRef]map[string]any{},
			statefulSets: map[string]*fakeStatefulSet{},
		}
	}
}

// clone returns an independent copy of the deployment.
func (w *fakeDeployment) clone() *fakeDeployment {
	out := *w
	out.clusters = map[string]*fakeCluster{}
	for name, k := range w.clusters {
		copied := *k
		copied.objects, copied.statefulSets = maps.Clone(k.objects), map[string]*fakeStatefulSet{}
		copied.state.Stored.Inventory = slices.Clone(k.state.Stored.Inventory)
		copied.state.Stored.Clusters = maps.Clone(k.state.Stored.Clusters)
		copied.state.Stored.Database.Released = slices.Clone(k.state.Stored.Database.Released)
		copied.dnsServer.tokens = maps.Clone(k.dnsServer.tokens)
		for name, s := range k.statefulSets {
			twin := *s
			twin.history, twin.pods = slices.Clone(s.history), map[int]*fakePod{}
			for ordinal, p := range s.pods {
				same := *p
				twin.pods[ordinal] = &same
			}
			copied.statefulSets[name] = &twin
		}
		out.clusters[name] = &copied
	}
	return &out
}

func (w *fakeDeployment) buildInput() planner.Input {
	in := planner.Input{Topology: w.topology, Profile: w.profile, Desired: w.desiredObjects()}
	in.AllowRemoval = slices.Sorted(maps.Keys(w.clusters)) // scale-in protection is tested on the simulator
	for _, c := range w.topology.OrderedClusters() {
		in.Observed = append(in.Observed, w.observeCluster(c))
	}
	return in
}

func (w *fakeDeployment) buildPlan() *planner.Plan { return planner.Build(w.buildInput()) }

func (w *fakeDeployment) observeCluster(c regions.Cluster) planner.Observation {
	k := w.clusters[c.Name]
	if k.unreachable != "" {
		return planner.Observation{Cluster: c.Name, Unreachable: k.unreachable}
	}
	o := planner.Observation{Cluster: c.Name, State: k.state}
	o.State.DNSServer = w.dnsServerState(c)
	o.State.PVCs = slices.Clone(k.state.PVCs)
	for ref := range k.objects {
		o.State.NamespaceExists = o.State.NamespaceExists || ref.Kind == "Namespace"
	}
	for _, name := range slices.Sorted(maps.Keys(k.statefulSets)) {
		k.statefulSets[name].addToClusterState(c, name, &o.State)
		o.State.StatefulSets[len(o.State.StatefulSets)-1].OnDelete = k.onDelete
	}
	for _, object := range w.overlayObjects(c) {
		state := regions.ObjectState{Ref: planner.RefOf(object), After: object, Shared: k.coOwners}
		if s := k.statefulSets[state.Ref.Name]; state.Ref.Kind == "StatefulSet" {
			state.Live, state.After = nil, object
			if s != nil {
				state.Live, state.After = s.toUnstructured(object, podTemplateWithMembers(s.image, s.memberList)),
					s.toUnstructured(object, w.podTemplate(w.image))
			}
		} else {
			state.Live = k.objects[state.Ref]
		}
		if k.edit != nil {
			k.edit(&state)
		}
		o.Objects = append(o.Objects, state)
	}
	return o
}

// toUnstructured returns the desired StatefulSet with the given template and the live replica count and partition.
func (s *fakeStatefulSet) toUnstructured(desired, template map[string]any) map[string]any {
	out := maps.Clone(desired)
	spec := maps.Clone(out["spec"].(map[string]any))
	spec["replicas"] = int64(s.replicas)
	spec["updateStrategy"] = map[string]any{"type": "RollingUpdate", "rollingUpdate": map[string]any{"partition": int64(s.partition)}}
	spec["template"] = template
	out["spec"] = spec
	return out
}

func (s *fakeStatefulSet) addToClusterState(c regions.Cluster, name string, into *regions.ClusterState) {
	state := regions.StatefulSetState{
		Name: name, UID: "uid-" + name, Generation: 7, ObservedGeneration: 7, Replicas: s.replicas, Partition: s.partition,
		Parallel: !s.ordered, CurrentRevision: s.current, UpdateRevision: s.image,
		ReplicasManagers: s.managers, PartitionManagers: s.managers,
	}
	if s.released {
		state.PartitionManagers = nil
	}
	if s.staleRevision != "" { // the controller has not observed the latest template
		state.Generation, state.UpdateRevision = 8, s.staleRevision
	}
	for i, image := range s.history {
		revision := podTemplateWithMembers(image, s.memberList)
		revision["$patch"] = "replace"
		revision["metadata"].(map[string]any)["creationTimestamp"] = nil
		state.Revisions = append(state.Revisions, regions.Revision{Name: image, Number: int64(i + 1), Template: revision})
	}
	for i := range s.pvcs {
		into.PVCs = append(into.PVCs, regions.PVCState{Name: fmt.Sprintf("data-%s-%d", name, i), Phase: "Bound"})
	}
	for _, ordinal := range slices.Sorted(maps.Keys(s.pods)) {
		p := s.pods[ordinal]
		seen := regions.PodState{
			ID:  regions.ReplicaID{Cluster: c.Name, Pool: name, Ordinal: ordinal},
			UID: fmt.Sprintf("%s-%d-%d", name, ordinal, p.incarnation), Revision: p.image, Phase: "Running", Ready: p.ready,
			Terminating: p.reason == "terminating", IPs: []string{"10.0.0.1"}, Node: fmt.Sprint("node-", ordinal), Image: p.image,
		}
		if len(c.Zones) > 0 {
			seen.Zone = c.Zones[ordinal%len(c.Zones)]
		}
		if zone, perZone := strings.CutPrefix(name, "bank-"); perZone && slices.Contains(c.Zones, zone) {
			seen.Zone, seen.Node = zone, "node-"+zone+fmt.Sprint("-", ordinal)
		}
		if p.reason != "" && p.reason != "terminating" {
			seen.Phase, seen.Waiting = "Pending", p.reason
		}
		if p.ready {
			state.ReadyReplicas++
			state.AvailableReplicas++
		}
		into.Pods = append(into.Pods, seen)
	}
	into.StatefulSets = append(into.StatefulSets, state)
}

// setPoolState sets the state of a pool from a short description, such as
//
//	setPoolState("use1/bank", "replicas=3 partition=2 template=B current=A pods=A,A,B!")
//
// Each pod is written as its template, followed by nothing (ready), ~ (running but unready), ! (cannot pull its image) or -
// (terminating). A dot is a missing pod.
func (w *fakeDeployment) setPoolState(pool, text string) {
	w.Helper()
	cluster, name, _ := strings.Cut(pool, "/")
	s := w.clusters[cluster].statefulSets[name]
	if s == nil {
		s = &fakeStatefulSet{pods: map[int]*fakePod{}}
		w.clusters[cluster].statefulSets[name] = s
	}
	for field := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(field, "=")
		number, _ := strconv.Atoi(value)
		switch key {
		case "replicas":
			s.replicas = number
		case "partition":
			s.partition = number
		case "claims":
			s.pvcs = number
		case "template":
			s.image = value
			if !slices.Contains(s.history, value) {
				s.history = append(s.history, value)
			}
		case "current":
			s.current = value
		case "unseen":
			s.staleRevision = value
		case "ordered":
			s.ordered = true
		case "managers":
			s.managers = strings.Split(value, ",")
		case "pods":
			s.setPods(strings.Split(value, ","))
		default:
			w.Fatalf("put %s: no field %q", pool, key)
		}
	}
}

func (s *fakeStatefulSet) setPods(texts []string) {
	s.pods = map[int]*fakePod{}
	reasons := map[string]string{"~": "", "!": "ImagePullBackOff", "-": "terminating"}
	for i, text := range texts {
		if text == "." {
			continue
		}
		image, mark := strings.TrimRight(text, "~!-"), strings.TrimLeft(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")
		s.pods[i] = &fakePod{image: image, ready: mark == "", reason: reasons[mark]}
		s.pvcs = max(s.pvcs, i+1)
	}
}

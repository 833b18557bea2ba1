package planner_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// fataler is implemented by *testing.T and *rapid.T.
type fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

// world is an in-memory deployment with all its clusters. It provides the planner's input, and fakeEngine executes plans on it.
type world struct {
	fataler
	topology *regions.Topology
	profile  kustomize.Profile
	image    string   // the desired image, which represents the whole pod template
	settings []string // names of ConfigMaps in every overlay
	clusters map[string]*cluster
}

type cluster struct {
	state       regions.ClusterState // excludes what is derived from the fields below
	unreachable string
	objects     map[regions.ObjectRef]map[string]any // all except StatefulSets
	sets        map[string]*set
	shared      []string // other field managers of every object
	edit        func(*regions.ObjectState)
	onDelete    bool
	nameServer  nameServer
}

type set struct {
	replicas, partition int
	image, current      string   // the live template and the current revision
	history             []string // templates, oldest first
	ordered             bool     // OrderedReady
	managers            []string // field managers of replicas and partition
	pods                map[int]*pod
	claims              int // PVCs exist below this ordinal
	unseen              string
	released            bool   // the partition has no field manager
	list                string // the argument that lists all members
}

type pod struct {
	image string
	up    bool
	why   string // if unready: "" (running), "terminating" or a waiting reason
	born  int    // number of earlier pods of this replica
}

// profileCache maps names to profiles, which are slow to decode. Tests must not modify a profile's maps, slices or pointers.
var profileCache sync.Map

func newWorld(f fataler, t *regions.Topology, image string) *world {
	f.Helper()
	profile, found := profileCache.Load(t.Spec.Profile)
	if !found {
		var err error
		if profile, err = kustomize.LoadProfile(t.Spec.Profile); err != nil {
			f.Fatalf("load profile: %v", err)
		}
		profileCache.Store(t.Spec.Profile, profile)
	}
	w := &world{fataler: f, topology: t, profile: profile.(kustomize.Profile), image: image, clusters: map[string]*cluster{}}
	w.addClusters()
	return w
}

// addClusters adds an empty fakeCluster for each new cluster in the topology.
func (w *world) addClusters() {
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
		w.clusters[c.Name] = &cluster{state: state, objects: map[regions.ObjectRef]map[string]any{}, sets: map[string]*set{}}
	}
}

// clone returns an independent copy of the deployment.
func (w *world) clone() *world {
	out := *w
	out.clusters = map[string]*cluster{}
	for name, k := range w.clusters {
		copied := *k
		copied.objects, copied.sets = maps.Clone(k.objects), map[string]*set{}
		copied.state.Record.Inventory = slices.Clone(k.state.Record.Inventory)
		copied.state.Record.Clusters = maps.Clone(k.state.Record.Clusters)
		copied.state.Record.Database.Released = slices.Clone(k.state.Record.Database.Released)
		copied.nameServer.tokens = maps.Clone(k.nameServer.tokens)
		for name, s := range k.sets {
			twin := *s
			twin.history, twin.pods = slices.Clone(s.history), map[int]*pod{}
			for ordinal, p := range s.pods {
				same := *p
				twin.pods[ordinal] = &same
			}
			copied.sets[name] = &twin
		}
		out.clusters[name] = &copied
	}
	return &out
}

func (w *world) input() planner.Input {
	in := planner.Input{Topology: w.topology, Profile: w.profile, Desired: w.desired()}
	for _, c := range w.topology.OrderedClusters() {
		in.Observed = append(in.Observed, w.observe(c))
	}
	return in
}

func (w *world) build() *planner.Plan { return planner.Build(w.input()) }

func (w *world) observe(c regions.Cluster) planner.Observation {
	k := w.clusters[c.Name]
	if k.unreachable != "" {
		return planner.Observation{Cluster: c.Name, Unreachable: k.unreachable}
	}
	o := planner.Observation{Cluster: c.Name, State: k.state}
	o.State.Authority = w.nameServerState(c)
	o.State.Claims = slices.Clone(k.state.Claims)
	for ref := range k.objects {
		o.State.NamespaceExists = o.State.NamespaceExists || ref.Kind == "Namespace"
	}
	for _, name := range slices.Sorted(maps.Keys(k.sets)) {
		k.sets[name].observe(c, name, &o.State)
		o.State.StatefulSets[len(o.State.StatefulSets)-1].OnDelete = k.onDelete
	}
	for _, object := range w.overlay(c) {
		state := regions.ObjectState{Ref: planner.RefOf(object), After: object, Shared: k.shared}
		if s := k.sets[state.Ref.Name]; state.Ref.Kind == "StatefulSet" {
			state.Live, state.After = nil, object
			if s != nil {
				state.Live, state.After = s.object(object, templateFor(s.image, s.list)), s.object(object, w.template(w.image))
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

// object returns the desired StatefulSet with the given template and the live replica count and partition.
func (s *set) object(desired, template map[string]any) map[string]any {
	out := maps.Clone(desired)
	spec := maps.Clone(out["spec"].(map[string]any))
	spec["replicas"] = int64(s.replicas)
	spec["updateStrategy"] = map[string]any{"type": "RollingUpdate", "rollingUpdate": map[string]any{"partition": int64(s.partition)}}
	spec["template"] = template
	out["spec"] = spec
	return out
}

func (s *set) observe(c regions.Cluster, name string, into *regions.ClusterState) {
	state := regions.StatefulSetState{
		Name: name, UID: "uid-" + name, Generation: 7, ObservedGeneration: 7, Replicas: s.replicas, Partition: s.partition,
		Parallel: !s.ordered, CurrentRevision: s.current, UpdateRevision: s.image,
		ReplicasManagers: s.managers, PartitionManagers: s.managers,
	}
	if s.released {
		state.PartitionManagers = nil
	}
	if s.unseen != "" { // the controller has not observed the latest template
		state.Generation, state.UpdateRevision = 8, s.unseen
	}
	for i, image := range s.history {
		revision := templateFor(image, s.list)
		revision["$patch"] = "replace"
		revision["metadata"].(map[string]any)["creationTimestamp"] = nil
		state.Revisions = append(state.Revisions, regions.Revision{Name: image, Number: int64(i + 1), Template: revision})
	}
	for i := range s.claims {
		into.Claims = append(into.Claims, regions.ClaimState{Name: fmt.Sprintf("data-%s-%d", name, i), Phase: "Bound"})
	}
	for _, ordinal := range slices.Sorted(maps.Keys(s.pods)) {
		p := s.pods[ordinal]
		seen := regions.PodState{
			ID:  regions.ReplicaID{Cluster: c.Name, Pool: name, Ordinal: ordinal},
			UID: fmt.Sprintf("%s-%d-%d", name, ordinal, p.born), Revision: p.image, Phase: "Running", Ready: p.up,
			Terminating: p.why == "terminating", IPs: []string{"10.0.0.1"}, Node: fmt.Sprint("node-", ordinal), Image: p.image,
		}
		if len(c.Zones) > 0 {
			seen.Zone = c.Zones[ordinal%len(c.Zones)]
		}
		if zone, perZone := strings.CutPrefix(name, "bank-"); perZone && slices.Contains(c.Zones, zone) {
			seen.Zone, seen.Node = zone, "node-"+zone+fmt.Sprint("-", ordinal)
		}
		if p.why != "" && p.why != "terminating" {
			seen.Phase, seen.Waiting = "Pending", p.why
		}
		if p.up {
			state.ReadyReplicas++
			state.AvailableReplicas++
		}
		into.Pods = append(into.Pods, seen)
	}
	into.StatefulSets = append(into.StatefulSets, state)
}

// put sets the state of a pool from a short description, such as
//
//	setPoolState("use1/bank", "replicas=3 partition=2 template=B current=A pods=A,A,B!")
//
// Each pod is written as its template, followed by nothing (ready), ~ (running but unready), ! (cannot pull its image) or -
// (terminating). A dot is a missing pod.
func (w *world) put(pool, text string) {
	w.Helper()
	cluster, name, _ := strings.Cut(pool, "/")
	s := w.clusters[cluster].sets[name]
	if s == nil {
		s = &set{pods: map[int]*pod{}}
		w.clusters[cluster].sets[name] = s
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
			s.claims = number
		case "template":
			s.image = value
			if !slices.Contains(s.history, value) {
				s.history = append(s.history, value)
			}
		case "current":
			s.current = value
		case "unseen":
			s.unseen = value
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

func (s *set) setPods(texts []string) {
	s.pods = map[int]*pod{}
	reasons := map[string]string{"~": "", "!": "ImagePullBackOff", "-": "terminating"}
	for i, text := range texts {
		if text == "." {
			continue
		}
		image, mark := strings.TrimRight(text, "~!-"), strings.TrimLeft(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")
		s.pods[i] = &pod{image: image, up: mark == "", why: reasons[mark]}
		s.claims = max(s.claims, i+1)
	}
}

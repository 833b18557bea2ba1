package evictions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

// Observation is one read of the clusters that a topology lists.
type Observation struct {
	// Input has no overlays and no evidence.
	Input planner.Input
	// Unreachable says which clusters could not be read, and Unapproved which have not approved the profile. Both may be nil.
	Unreachable, Unapproved error
	// Connect returns the ports for one attempt, and a function that closes them. The judge sets DNS and Journal.
	Connect func(run string, e *Eviction, live map[string][]map[string]any) (_ rollout.Ports, disconnect func())

	text string
}

// Judge decides on the evictions in one cluster. It has no topology file, and uses the topology that the clusters have recorded.
type Judge struct {
	Cluster string
	// ReadRecord reads this cluster's state ConfigMap.
	ReadRecord func(context.Context) (regions.StateConfigMap, error)
	// Observe reads the clusters of a topology. isLocal is set if the text is from ReadRecord.
	Observe  func(ctx context.Context, text string, isLocal bool) (Observation, error)
	NewRunID func() (string, error)
}

// Attempt is [Queue.Attempt].
func (j Judge) Attempt(ctx context.Context, e *Eviction) error {
	seen, err := j.observeAgreedTopology(ctx)
	if err != nil {
		return err
	}
	if j.isBeingRemoved(seen) {
		return j.admitIfStillRemoved(ctx, e)
	}
	id, err := j.NewRunID()
	if err != nil {
		return err
	}
	id = drains.Offer + id
	in := seen.Input
	ports, disconnect := seen.Connect(id, e, in.Desired)
	defer disconnect()
	ports.DNS, ports.Journal = noDNSServers{}, journal.New(discardedJournal{io.Discard}, id, ports.Now)
	return rollout.Evict(ctx, ports, rollout.RunConfig{
		Run: id, Topology: in.Topology, TopologyText: seen.text, Profile: in.EffectiveProfile(), Desired: in.Desired, Term: in.LockTerm(),
	}, planner.BuildEviction(in, e.Replica), e)
}

// admitIfStillRemoved reads the clusters again once a request is open.
func (j Judge) admitIfStillRemoved(ctx context.Context, e *Eviction) error {
	if isOpen, err := e.Await(ctx); !isOpen {
		return cmp.Or(err, errNotRequested)
	}
	seen, err := j.observeAgreedTopology(ctx)
	if err == nil && !e.Admit(func() bool { return j.isBeingRemoved(seen) }) { //nolint:contextcheck // a lift has its own deadline
		return errNotRequested
	}
	return err
}

// Assess is [Block.Assess].
func (j Judge) Assess(ctx context.Context) (map[regions.ReplicaID]string, error) {
	seen, err := j.observeAgreedTopology(ctx)
	if err != nil || j.isBeingRemoved(seen) {
		return nil, err
	}
	return planner.EvictionDenials(seen.Input, j.Cluster), nil
}

// SelfTest reads the clusters as an attempt does, and runs no command.
func (j Judge) SelfTest(ctx context.Context) error {
	seen, err := j.observeAgreedTopology(ctx)
	return cmp.Or(err, seen.Unapproved, seen.Unreachable)
}

// isBeingRemoved reports whether the topology has no webhook any more, or a removal of this cluster has finished in all the others.
func (j Judge) isBeingRemoved(seen Observation) bool {
	return seen.Input.Topology.Spec.EvictionWebhook == nil || !slices.ContainsFunc(planner.ReachableStates(seen.Input.Observed),
		func(state regions.ClusterState) bool { return state.Stored.Clusters[j.Cluster] != "" })
}

// observeAgreedTopology starts from this cluster's record, which is outdated if the cluster has missed a run.
func (j Judge) observeAgreedTopology(ctx context.Context) (Observation, error) {
	record, err := j.ReadRecord(ctx)
	if err != nil {
		return Observation{}, err
	}
	text := append(record.Topologies.Texts(), "")[0]
	for attempt := 0; text != "" && attempt < 3; attempt++ {
		seen, err := j.Observe(ctx, text, attempt == 0)
		if err != nil {
			return Observation{}, err
		}
		states := planner.ReachableStates(seen.Input.Observed)
		agreed := regions.NewStateQuorum(seen.Input.Topology, nil).NewestTopologyText(states)
		if agreed == text {
			seen.Input.Desired, seen.text = drains.LiveOverlays(states), text
			return seen, nil
		}
		if agreed == "" && seen.Unreachable != nil {
			return Observation{}, fmt.Errorf("no majority of the clusters confirms the topology: %w", seen.Unreachable)
		}
		text = agreed
	}
	return Observation{}, errors.New("no majority of the clusters has recorded the same topology. Run `quorate apply`")
}

type discardedJournal struct{ io.Writer }

func (discardedJournal) Sync() error { return nil }

// noDNSServers fails every lookup.
type noDNSServers struct{}

var errNoDNSServers = errors.New("the webhook has no access to the DNS servers")

func (noDNSServers) Lookup(context.Context, string) ([]string, error) { return nil, errNoDNSServers }

func (noDNSServers) LookupByViewer(context.Context, string) (map[string][]string, error) {
	return nil, errNoDNSServers
}

func (noDNSServers) CheckServers(context.Context, string) error { return errNoDNSServers }

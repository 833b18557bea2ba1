package session

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/terraform"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/ownership"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// LoadAndObserveExpecting is LoadAndObserve, but refuses files whose digest (terraform.DesiredState) differs, before it contacts any
// cluster. An empty digest accepts all files.
func (s *Session) LoadAndObserveExpecting(ctx context.Context, digest string, compare bool, options ...func(*Clusters),
) (*Clusters, []planner.Observation, error) {
	if digest == "" {
		return s.LoadAndObserve(ctx, compare, options...)
	}
	d, err := s.LoadDeployment(ctx)
	if err != nil {
		return nil, nil, err
	}
	if terraform.DesiredState(d.OfflinePlanInput())["digest"] != digest {
		return nil, nil, RefusalError(planner.Refusal{
			Code: "files-changed", Message: d.File + ", a file that it references, or the profile has changed since Terraform's plan",
			Hint: "run `terraform plan` again with the files and the version of quorate that you will apply",
		})
	}
	return s.ConnectAndObserve(ctx, d, compare, options...)
}

// RefusalError reports a refusal that precedes planning.
func RefusalError(r planner.Refusal) error {
	err := fmt.Errorf("refused: %s [%s] (nothing was changed)", texts.SafeLine(r.Message), r.Code)
	return failure.WithHint(failure.UnsafePlan(err), r.Hint)
}

// Ownership returns the clusters' votes on the owner.
func (w *Clusters) Ownership(observed []planner.Observation) ownership.Clusters {
	return ownership.Clusters{
		Topology: w.Topology, ExcludedRegions: w.PartialInput.ExcludedRegions,
		States: planner.ReachableStates(observed),
	}
}

// CheckOwner refuses a deployment that does not belong to Session.Owner, if that is set. A run repeats the check under the lock.
func (s *Session) CheckOwner(w *Clusters, observed []planner.Observation) error {
	if s.Owner == nil {
		return nil
	}
	refusal := s.Owner.Check(w.Ownership(observed))
	if refusal == nil {
		return nil
	}
	if err := UnreachableError(observed); err != nil && refusal.Code == ownership.CodeOwnerUnknown {
		return failure.WithHint(fmt.Errorf("cannot determine the owner of the deployment: %w", err),
			"re-run the command when a majority of clusters is reachable")
	}
	return RefusalError(*refusal)
}

// ErrNeverInstalled means that all known clusters are reachable, and none has a record or a replica of the deployment.
var ErrNeverInstalled = errors.New("no cluster has a record of the deployment")

// LoadRecordedDeployment returns the deployment as its clusters describe it. The result is only fit for a destroy.
//
// The topology file is optional, and is ignored unless it matches the identity and shares a cluster with the deployment. It then confirms
// which objects outside the deployment's namespace may be deleted (planner.OwnedObjects), and that an unreachable cluster which it omits
// is lost.
func (s *Session) LoadRecordedDeployment(ctx context.Context, id terraform.Identity) (*Deployment, error) {
	file, err := s.LoadDeployment(ctx)
	hasFile := err == nil && id.Matches(file.Topology)
	t, observed := s.discoverRecordedTopology(ctx, id)
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case t == nil:
		if !hasFile || !terraform.SharesLocation(file.Topology, id.Clusters) || !slices.ContainsFunc(observed, hasInventory) ||
			UnreachableError(observed) != nil {
			return nil, explainMissingTopology(id, observed)
		}
		return file, nil // the history is damaged; the owner check still applies
	}
	if !hasFile {
		file = nil
	}
	return s.newRecordedDeployment(t, file, observed)
}

// newRecordedDeployment accepts a nil file.
func (s *Session) newRecordedDeployment(t *regions.Topology, file *Deployment, observed []planner.Observation) (_ *Deployment, err error) {
	if file != nil && !terraform.SharesLocation(file.Topology, terraform.Locations(t)) {
		file = nil // it describes another environment
	}
	// Only the file may name a local TSIG key, and the server for which it signs.
	t.Spec.DNS.Publish = slices.DeleteFunc(t.Spec.DNS.Publish, usesDNSUpdate)
	if file != nil && file.Topology.Spec.DNS.Zone == t.Spec.DNS.Zone {
		t.Spec.DNS.Publish = append(t.Spec.DNS.Publish, lists.Filter(file.Topology.Spec.DNS.Publish, usesDNSUpdate)...)
	}
	d := &Deployment{File: s.File, Topology: t, Desired: map[string][]map[string]any{}}
	for name, at := range terraform.Locations(t) { // the lock needs the namespace, even if it was deleted
		d.Desired[name] = []map[string]any{{"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": at.Namespace}}}
		if file != nil && terraform.Locations(file.Topology)[name] == at {
			d.Desired[name] = file.Desired[name]
		}
	}
	if file != nil {
		kept := slices.Concat(file.ClusterNames(), planner.ReachableClusters(observed))
		d.Topology = regions.WithoutClusters(t, lists.Difference(regions.ClusterNames(t), kept))
	}
	if !t.UsesProfileDirectory() { // a destroy runs none of the profile's commands
		if d.Profile, err = kustomize.ProfileOf(t); err != nil {
			return nil, fmt.Errorf("cannot load the profile of the recorded topology: %w", err)
		}
	}
	return d, nil
}

func usesDNSUpdate(p regions.Publisher) bool { return p.RFC2136 != nil }

// ObserveForOwnedDestroy observes a deployment that may have no overlays, and checks its owner.
func (s *Session) ObserveForOwnedDestroy(ctx context.Context, d *Deployment) (*Clusters, []planner.Observation, error) {
	w, observed, err := s.ConnectAndObserve(ctx, d, false, IgnoreRemovedClusters)
	if err != nil {
		return nil, nil, err
	}
	w.recordGoverningServices(observed)
	return w, observed, s.CheckOwner(w, observed)
}

func hasInventory(o planner.Observation) bool { return len(o.State.Stored.Inventory) > 0 }

func explainMissingTopology(id terraform.Identity, observed []planner.Observation) error {
	const manually = "run `quorate destroy` with the deployment's topology file, and then `terraform state rm module.NAME`"
	if err := UnreachableError(observed); err != nil {
		return failure.WithHint(fmt.Errorf("cannot find deployment %s: %w", id.Name, err),
			"re-run the command when the clusters are reachable. If some are permanently lost, "+manually)
	}
	if !slices.ContainsFunc(observed, hasInventory) {
		for _, o := range observed {
			if len(o.State.StatefulSets)+len(o.State.Pods) > 0 {
				return RefusalError(planner.Refusal{
					Code: ownership.CodeOwnerUnknown, Hint: "if the deployment belongs to this Terraform state, " + manually,
					Message: fmt.Sprintf("deployment %s has a StatefulSet or pods in %s, but no state ConfigMap", id.Name, o.Cluster),
				})
			}
		}
		return ErrNeverInstalled
	}
	return failure.WithHint(fmt.Errorf("no majority of clusters has recorded a topology of deployment %s in namespace %s", id.Name,
		id.Namespace), manually)
}

// maxDiscoveryRounds limits how often a recorded topology may lead to further clusters.
const maxDiscoveryRounds = 10

// discoverRecordedTopology reads the state ConfigMaps of the known clusters, and then of those that their topology adds.
func (s *Session) discoverRecordedTopology(ctx context.Context, id terraform.Identity) (*regions.Topology, []planner.Observation) {
	var observed []planner.Observation
	pending := id.Clusters
	for range maxDiscoveryRounds {
		observed = append(observed, s.readStateConfigMaps(ctx, id, pending)...)
		t := id.RecordedTopology(planner.ReachableStates(observed))
		if t == nil {
			break
		}
		pending = terraform.Locations(t)
		for _, o := range observed {
			delete(pending, o.Cluster)
		}
		if len(pending) == 0 {
			return t, observed
		}
	}
	return nil, observed
}

// readStateConfigMaps treats a cluster whose context is missing as unreachable, because it may have been removed. Where there is no
// inventory, it also reads the workloads.
func (s *Session) readStateConfigMaps(ctx context.Context, id terraform.Identity, all map[string]terraform.Location,
) []planner.Observation {
	out := make([]planner.Observation, len(all))
	var group sync.WaitGroup
	for i, name := range slices.Sorted(maps.Keys(all)) {
		group.Go(func() {
			state := regions.ClusterState{Cluster: name, Namespace: all[name].Namespace}
			opened, err := kube.Open(s.Kubeconfig, map[string]string{name: all[name].Context},
				kube.Options{Version: s.Version, Logger: s.Log})
			if err == nil {
				defer opened[name].CloseIdleConnections()
				state.Stored, err = opened[name].ReadState(ctx, state.Namespace, id.Name)
			}
			if err == nil && len(state.Stored.Inventory) == 0 {
				state, err = opened[name].Observe(ctx, kube.Scope{
					Deployment: id.Name, Namespace: state.Namespace, Pools: append([]string{id.Name}, id.StatefulSets...), ReadOnly: true,
				})
			}
			state.UID = state.Stored.Clusters[name]
			if out[i] = (planner.Observation{Cluster: name, State: state}); err != nil {
				out[i].Unreachable = kube.WithoutClusterName(err).Error()
			}
		})
	}
	group.Wait()
	return out
}

package state

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"quorate.dev/quorate/cmd/sandbox/internal/addresses"
)

// ErrNetworkInUse is wrapped by the reserve function of AssignNetwork if the machine already uses addresses in the block.
var ErrNetworkInUse = errors.New("the network is in use")

// runtime validates the runtime-specific options and copies them into spec. With RuntimeContainers, zones are assigned to nodes
// round-robin, and AssignNetwork sets the CIDRs later.
func (r Request) runtime(spec *Spec) error {
	switch r.Runtime {
	case "", Simulated:
		if r.Nodes != 0 {
			return fmt.Errorf("cannot set the node count (%d): --nodes requires --runtime %s; with the %s runtime, use "+
				"--nodes-per-zone", r.Nodes, Containers, Simulated)
		}
		if r.DualStack {
			return fmt.Errorf("dual-stack clusters require real pods: use --runtime %s", Containers)
		}
		spec.Policies = r.Policies
		return nil
	case Containers:
	default:
		return fmt.Errorf("runtime %q: choose %s or %s", r.Runtime, Simulated, Containers)
	}
	spec.Runtime, spec.Nodes = Containers, max(r.Nodes, 1)
	spec.Policies, spec.DualStack = r.Policies, r.DualStack
	var problems error
	if r.Nodes < 0 || r.Nodes > addresses.MaxNodes {
		problems = errors.Join(problems, fmt.Errorf("a cluster must have 1 to %d real nodes, got %d", addresses.MaxNodes, r.Nodes))
	}
	if len(r.Clusters) > addresses.MaxClusters {
		problems = errors.Join(problems, fmt.Errorf("a sandbox with real containers must have 1 to %d clusters, got %d",
			addresses.MaxClusters, len(r.Clusters)))
	}
	for i := range spec.Clusters {
		cluster := &spec.Clusters[i]
		cluster.NodesPerZone, cluster.PodCIDR, cluster.ServiceCIDR, cluster.NodeCIDR = 0, "", "", ""
		for _, other := range spec.Clusters {
			if strings.HasPrefix(cluster.Name, other.Name+"-n") {
				problems = errors.Join(problems, fmt.Errorf("cluster name %q conflicts with the node names of cluster %q: choose a "+
					"different name", cluster.Name, other.Name))
			}
		}
	}
	for _, asked := range r.Clusters {
		if asked.NodesPerZone != 0 {
			problems = errors.Join(problems, fmt.Errorf("cluster %q: nodesPerZone requires the %s runtime; set nodes (--nodes) instead",
				asked.Name, Simulated))
		}
	}
	return problems
}

// AssignNetwork allocates an address block that no other sandbox under p uses, and saves spec. reserve makes the block visible to the
// rest of the machine, or returns ErrNetworkInUse. It runs under a lock that all sandboxes with the same cache share.
func (p Paths) AssignNetwork(ctx context.Context, dir Dir, spec *Spec, claim func(addresses.Plan) error) error {
	unlock, err := LockFile(ctx, filepath.Join(p.Locks(), "ports.lock"), "another sandbox to finish allocating IP addresses")
	if err != nil {
		return err
	}
	defer unlock()
	taken, err := p.takenNetworks()
	if err != nil {
		return err
	}
	for _, plan := range addresses.Plans() {
		if taken[plan.Block().String()] {
			continue
		}
		spec.setNetwork(plan)
		if err := dir.Save(spec); err != nil {
			return err
		}
		if err := claim(plan); !errors.Is(err, ErrNetworkInUse) {
			return err
		}
	}
	return fmt.Errorf("allocate IP addresses for sandbox %s: all eight /18 subnets of %s are in use; remove another sandbox with "+
		"`sandbox down`", spec.Name, addresses.Range())
}

func (s *Spec) setNetwork(plan addresses.Plan) {
	s.Network = plan.Block().String()
	for i := range s.Clusters {
		s.Clusters[i].PodCIDR = plan.Pods(i).String()
		s.Clusters[i].ServiceCIDR = plan.Services(i).String()
		s.Clusters[i].NodeCIDR = plan.HostsOf(i).String()
	}
}

// takenNetworks returns the address blocks of all sandboxes under p.
func (p Paths) takenNetworks() (map[string]bool, error) {
	names, err := p.List()
	if err != nil {
		return nil, err
	}
	taken := map[string]bool{}
	for _, name := range names {
		dir, err := p.Sandbox(name)
		if err != nil {
			return nil, err
		}
		if spec, err := dir.Load(); err == nil { // Otherwise it is being created or removed, or is corrupt.
			taken[spec.Network] = true
		}
	}
	return taken, nil
}

// CheckOutside rejects a name that is invalid, or that conflicts with a cluster or its nodes.
func (s *Spec) CheckOutside(name string) error {
	if !validName.MatchString(name) {
		return fmt.Errorf("client host name %q: use lower-case letters, digits and '-', at most 32 characters", name)
	}
	for _, cluster := range s.Clusters {
		if name == cluster.Name || strings.HasPrefix(name, cluster.Name+"-n") {
			return fmt.Errorf("client host name %q conflicts with cluster %s or its node names", name, cluster.Name)
		}
	}
	return nil
}

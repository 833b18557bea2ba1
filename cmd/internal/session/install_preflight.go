package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"quorate.dev/quorate/cmd/internal/clusterdns"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/netcheck"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
)

// RunInstallPreflight refuses to install a deployment that the clusters cannot run. It is skipped once every cluster has a StatefulSet.
// Warnings do not block the installation. skip also applies to the checks in the run that follows.
func (s *Session) RunInstallPreflight(ctx context.Context, w *Clusters, seen []planner.Observation, plan *planner.Plan, skip bool) error {
	seen, s.skipsPreflight = planner.WithoutRemovedClusters(w.PlanInput(seen)).Observed, skip
	installs := slices.ContainsFunc(seen, func(o planner.Observation) bool {
		return o.Unreachable == "" && len(o.State.StatefulSets) == 0
	})
	if skip || !installs || plan.Empty() {
		return nil
	}
	sites, err := w.GatherPreflightFacts(ctx, "", seen)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		fmt.Fprintf(s.Narration, "warning: could not run the preflight checks: %v\n", err)
		return nil
	}
	found := withoutRefusedFindings(preflight.RunChecks(w.PreflightSettings(), sites), plan)
	if preflight.WorstLevel(found) == preflight.Failed {
		return failure.WithHint(failure.UnsafePlan(errors.New(describeFailedChecks("preflight checks failed: the clusters cannot run "+
			"the database "+
			"(nothing was changed)", found))),
			"fix the failed checks, then re-run the command. If a node autoscaler will add the missing nodes, pass --skip-preflight")
	}
	if len(plan.Refusals) > 0 {
		return nil
	}
	for _, f := range found {
		if f.Level == preflight.Warning && f.Check == "pod-addresses" { // this cannot be fixed after the installation
			fmt.Fprintf(s.Narration, "warning: %s; %s\n", texts.SafeLine(f.Message), texts.SafeLine(f.Hint))
		}
	}
	countLevel := func(level preflight.Level) (n int) {
		for _, f := range found {
			if f.Level == level {
				n++
			}
		}
		return n
	}
	fmt.Fprintf(s.Narration, "preflight: %d checks passed, %d warnings; for details, run `quorate preflight`\n", countLevel(preflight.OK),
		countLevel(preflight.Warning))
	return nil
}

// withoutRefusedFindings omits the findings that a refusal of the plan has reported already.
func withoutRefusedFindings(found []preflight.Finding, plan *planner.Plan) []preflight.Finding {
	sameProblem := map[string]string{
		"pod-security": "pods-refused", "server-version": "server-too-old", "zone-copy": "zone-not-copied", "zones": "zone-label-missing",
	}
	return slices.DeleteFunc(found, func(f preflight.Finding) bool {
		return slices.ContainsFunc(plan.Refusals, func(r planner.Refusal) bool {
			isSameCluster := r.Cluster == f.Cluster || r.Cluster == "" || f.Cluster == ""
			return isSameCluster && r.Code == cmp.Or(f.Code, sameProblem[f.Check])
		})
	})
}

func describeFailedChecks(why string, found []preflight.Finding) string {
	var text strings.Builder
	text.WriteString("refused: " + why + ":")
	for _, f := range found {
		if f.Level == preflight.Failed {
			fmt.Fprintf(&text, "\n  %s, %s: %s\n    %s", cmp.Or(f.Cluster, "all clusters"), f.Check, texts.SafeLine(f.Message),
				texts.SafeLine(f.Hint))
		}
	}
	return text.String()
}

// PreflightSettings returns the topology settings that the preflight checks use.
func (w *Clusters) PreflightSettings() preflight.Settings {
	return preflight.Settings{
		ZoneLabels: w.Topology.Spec.Locality.Zone == "podLabel", Flat: w.Topology.Spec.Network.Mode == "flat",
		SecurityHint: w.Topology.PodSecurityHint(), Topology: w.Topology,
	}
}

// ProbeNetwork checks the network from inside the clusters, if the options request it, and stores the results in sites.
func (s *Session) ProbeNetwork(
	ctx context.Context, w *Clusters, o netcheck.Options, observed []planner.Observation, sites []preflight.TargetCluster,
) error {
	if o.Image == "" && !o.FromReplicas {
		return nil
	}
	network := netcheck.Checker{
		Topology: w.Topology, Clusters: w.ByName, Desired: w.Desired, Exec: PodsPort{w}.Exec, Now: w.Now, Random: s.Random,
		Progress: s.Narration,
	}
	return network.Check(ctx, o, observed, sites)
}

// GatherPreflightFacts reads the resources of all reachable clusters in parallel. If mode is set, it also checks that mode's permissions.
func (w *Clusters) GatherPreflightFacts(ctx context.Context, mode access.Mode,
	observed []planner.Observation,
) ([]preflight.TargetCluster, error) {
	reachable := lists.Filter(observed, func(o planner.Observation) bool { return o.Unreachable == "" })
	sites := make([]preflight.TargetCluster, len(reachable))
	errs := make([]error, len(reachable))
	var group sync.WaitGroup
	for i, o := range reachable {
		group.Go(func() { sites[i], errs[i] = w.gatherClusterFacts(ctx, mode, o) })
	}
	group.Wait()
	for _, err := range errs {
		if err != nil {
			return nil, err
		}
	}
	return sites, ctx.Err()
}

// readClusterResources includes the Service CIDR if an in-cluster DNS server needs an address from it.
func (w *Clusters) readClusterResources(ctx context.Context, cluster regions.Cluster) (regions.ClusterResources, error) {
	found, err := w.ByName[cluster.Name].ReadResources(ctx, cluster.Namespace, w.Now)
	if err != nil || w.Topology.InClusterDNSServer() == nil {
		return found, err
	}
	services, err := w.ByName[cluster.Name].ServiceAddresses(ctx)
	found.Services = &services
	return found, err
}

// addNetworkFacts adds what the checks of load-balancer mode and host-network mode need.
func (w *Clusters) addNetworkFacts(site *preflight.TargetCluster, cluster regions.Cluster, state regions.ClusterState) {
	site.Objects, site.Replicas, site.HostNetwork = w.Desired[cluster.Name], state.Pods, state.HostNetwork
	if !w.Topology.UsesLoadBalancers() {
		return
	}
	if w.Topology.LoadBalancerOf(cluster).NodePorts != regions.NodePortsDisabled {
		site.LoadBalancerPorts = len(netcheck.DatabasePorts(w.Topology, cluster, site.Objects))
	}
	for _, r := range w.Topology.Replicas() {
		if r.ID.Cluster == cluster.Name && state.LoadBalancerOf(r.ID) == nil {
			site.NewLoadBalancers++
		}
	}
}

// observeHostNetwork adds the nodes and their ports to the state, for a plan or the preflight checks in host-network mode.
func (w *Clusters) observeHostNetwork(ctx context.Context, state *regions.ClusterState, compare bool) (err error) {
	if w.Topology.UsesHostNetwork() && (compare || w.RunOptionalChecks) && !regions.IsClusterBeingRemoved(w.Topology, state.Cluster) {
		scope := w.Scopes[state.Cluster]
		scope.ReadOnly = scope.ReadOnly || w.PartialInput.ReadOnly
		state.HostNetwork, err = w.ByName[state.Cluster].ReadHostNetwork(ctx, scope, w.waitForDesiredObjects(state.Cluster))
	}
	return err
}

func (w *Clusters) gatherClusterFacts(ctx context.Context, mode access.Mode, o planner.Observation) (preflight.TargetCluster, error) {
	cluster, _ := w.Topology.ClusterByName(o.Cluster)
	site := preflight.TargetCluster{
		Cluster: o.Cluster, Mode: string(mode), Zones: cluster.Zones, PodCIDRs: cluster.PodCIDRs,
		ZoneCopy: o.State.ZoneCopy, ZoneCopyUnknown: o.State.ZoneCopyUnknown, DNSServers: cluster.DNSServers,
		NameServer: cluster.Namespace + "/" + regions.DNSServerName(w.Topology.Metadata.Name),
	}
	w.addNetworkFacts(&site, cluster, o.State)
	var err error
	if site.Resources, err = w.readClusterResources(ctx, cluster); err != nil {
		return site, err
	}
	if site.Trials, err = w.ByName[o.Cluster].DryRunWorkloadPods(ctx, w.Scopes[o.Cluster], w.Desired[o.Cluster]); err != nil {
		return site, err
	}
	if mode != "" {
		needs := access.Requirements(mode, withObservedState(w.PermissionContext(cluster), o))
		lacking, err := w.ByName[o.Cluster].MissingPermissions(ctx, access.PermissionsOf(needs))
		if err != nil {
			return site, err
		}
		for _, n := range access.MissingRequirements(needs, lacking) {
			site.Lacking = append(site.Lacking, n.String())
		}
		site.DNS = clusterdns.DetectDNSService(ctx, w.ByName[o.Cluster], w.Topology)
		if w.Topology.InClusterDNSServer() != nil && len(w.Topology.OrderedClusters()) > 1 {
			site.APIServerProblem = netcheck.APIServerProblem(w.ByName[o.Cluster], cluster, o.State.Sandbox)
		}
	}
	scheduled := map[string]int{}
	for _, p := range o.State.Pods {
		if p.Node != "" {
			scheduled[p.ID.Pool]++
		}
	}
	admitted := w.ByName[o.Cluster].AdmittedPodSpecs(ctx, w.Scopes[o.Cluster], w.Desired[o.Cluster])
	for _, pool := range w.Topology.Pools(cluster) {
		request, err := preflight.PoolRequirements(w.Desired[o.Cluster], pool.Name, max(0, pool.Replicas-scheduled[pool.Name]))
		if err != nil {
			return site, fmt.Errorf("cluster %s: StatefulSet %s in the overlay: %w", o.Cluster, pool.Name, err)
		}
		if spec, known := admitted[pool.Name]; known {
			request.SetPodSpec(spec)
		}
		site.Pools = append(site.Pools, request)
	}
	return site, nil
}

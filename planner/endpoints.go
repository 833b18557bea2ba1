package planner

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

func (ps *planState) proxiesEvidence() []evidence.Kind {
	return onlyIf(ps.Topology.Spec.Endpoints != nil && ps.stage.IsInstalled() && !ps.Offline, evidence.Proxies)
}

// postponeProxies keeps applyObjects from changing the proxies of all clusters at once. A recovery does that, because nothing serves.
func postponeProxies(_ *planState, b *planBuilder) { b.postponesProxies = true }

func (s *targetCluster) hasProxies() bool { return s.state.Proxies != nil && s.state.Proxies.Exists }

func (ps *planState) clustersForProxies() []*targetCluster {
	return lists.Filter(ps.clusters, func(s *targetCluster) bool { return ps.Topology.Spec.Endpoints != nil && !s.isUnavailable() })
}

func (ps *planState) proxyObjectsToApply(b *planBuilder, s *targetCluster) []regions.ObjectRef {
	return lists.Filter(objectsToApply(b, s), func(ref regions.ObjectRef) bool { return endpoints.IsProxyObject(ps.Topology, ref) })
}

// restartsProxies reports whether the plan changes the pod template of a cluster's proxies.
func (ps *planState) restartsProxies(b *planBuilder, s *targetCluster) bool {
	return slices.ContainsFunc(b.plan.Objects, func(c ObjectChange) bool {
		return c.Cluster == s.name && c.Action == ActionUpdate && endpoints.IsProxyObject(ps.Topology, c.Object) &&
			slices.ContainsFunc(c.Fields, func(f FieldChange) bool { return strings.HasPrefix(f.Path, "spec.template") })
	})
}

// updateProxies changes the existing proxies, one cluster at a time. It follows the repairs, which need no proxy, and precedes the
// scale-up, because a new replica can become the leader. It checks the unchanged clusters too: an interrupted run may have changed them.
func updateProxies(ps *planState, b *planBuilder) {
	clusters := lists.Filter(ps.clustersForProxies(), (*targetCluster).hasProxies)
	restarted := lists.Filter(clusters, func(s *targetCluster) bool { return ps.restartsProxies(b, s) })
	changes := slices.ContainsFunc(clusters, func(s *targetCluster) bool { return len(ps.proxyObjectsToApply(b, s)) > 0 })
	var condition Condition
	switch {
	case len(restarted) > 0:
		condition = ConditionRolledOut
		b.addNote("the proxies in " + joinWithAnd(lists.Map(restarted, func(s *targetCluster) string { return s.name })) + " restart " +
			"one at a time, which closes the connections through them [proxies-restart]")
	case b.scalesUp: // commits may be waiting for the new replica, so startProxies checks the routes
	case changes || len(ps.OutdatedProxies) > 0:
		condition = ConditionReady
	default:
		return
	}
	for _, s := range clusters {
		summary, why := "Update the proxies in "+s.name, "they reload without closing connections"
		if slices.Contains(restarted, s) {
			summary, why = "Restart the proxies in "+s.name, "closes their connections"
		}
		ps.addProxyApplyStep(b, s, summary, why)
		addProxyCheck(b, s, "/proxies/check", condition)
	}
	if changes && ps.ExpectsSync {
		b.addNote("a GitOps sync changes the proxies in all clusters at once. To update one cluster at a time, " + hintSuspendGitOps)
	}
}

// startProxies creates missing proxies once the database runs, and waits for those that are unfinished or broken. It follows the rollout,
// which a broken proxy must not delay.
func startProxies(ps *planState, b *planBuilder) {
	for _, s := range ps.clustersForProxies() {
		checked, condition := b.plan.findStep(s.name+"/proxies/check"), ConditionRolledOut
		switch p := s.state.Proxies; {
		case !s.hasProxies():
			ps.addProxyApplyStep(b, s, "Start the proxies in "+s.name, "")
		case checked != nil && checked.Payload.Condition == ConditionRolledOut:
			continue
		case p.Updating || len(p.Ready) == 0 && p.Desired > 0:
		case b.scalesUp, checked == nil && slices.Contains(ps.BrokenProxies, s.name):
			condition = ConditionReady
		default:
			continue
		}
		addProxyCheck(b, s, "/proxies/ready", condition)
	}
}

func (ps *planState) addProxyApplyStep(b *planBuilder, s *targetCluster, summary, why string) {
	if refs := ps.proxyObjectsToApply(b, s); len(refs) > 0 {
		b.chainStep(Step{
			ID: s.name + "/apply/proxies", Kind: KindApply, Cluster: s.name, Region: s.region, Summary: summary, Why: why,
			Payload: Payload{
				Objects: refs, Force: ps.forcedObjects(s),
				TakeOver: lists.Filter(sharedOwnershipObjects(s), func(ref regions.ObjectRef) bool { return slices.Contains(refs, ref) }),
			},
		})
	}
}

// addProxyCheck waits until the ready proxies have loaded their configuration. With ConditionReady they must also reach the leader, if
// there is one, and with ConditionRolledOut all must be updated and ready as well.
func addProxyCheck(b *planBuilder, s *targetCluster, suffix string, condition Condition) {
	b.chainStep(Step{
		ID: s.name + suffix, Kind: KindHook, Cluster: s.name, Region: s.region, Summary: "Check the proxies in " + s.name,
		Payload: Payload{Hook: HookProxies, Condition: condition},
	})
}

// dropLostServers changes the survivors' proxies in a recovery that applies no overlay.
func (r *recoveryPlanner) dropLostServers(ps *planState, b *planBuilder) {
	for _, s := range ps.clustersForProxies() {
		for _, o := range s.objects {
			isConfiguration := o.Ref.IsBuiltinKind("ConfigMap") && endpoints.IsProxyObject(ps.Topology, o.Ref)
			if change := objectChange(s.name, o); len(r.lost) > 0 && s.hasProxies() && isConfiguration && change != nil {
				b.plan.Objects = append(b.plan.Objects, *change)
				ps.addProxyApplyStep(b, s, "Remove the lost replicas from the proxies in "+s.name, "")
			}
		}
	}
}

// checkLostServersDropped verifies that the survivors' proxies have forgotten the lost clusters, whose replicas have certificates from the
// same CA. It follows the recovery, so that a broken proxy cannot keep the database down.
func (r *recoveryPlanner) checkLostServersDropped(ps *planState, b *planBuilder) {
	name := regions.ProxyName(ps.Topology.Metadata.Name)
	isProxy := func(ref regions.ObjectRef) bool { return ref.IsBuiltinKind("Deployment") && ref.Name == name }
	hasProxies := func(s regions.ClusterState) bool { return slices.ContainsFunc(s.Stored.Inventory, isProxy) }
	if len(r.lost) == 0 || len(b.plan.Refusals) > 0 || !slices.ContainsFunc(ps.clusterStates, hasProxies) {
		return
	}
	if ps.Topology.Spec.Endpoints == nil {
		b.addRefusal(Refusal{
			Code: "proxies-failed", Hint: "add spec.endpoints to the topology again",
			Message: "the clusters have proxies, but the topology has none, so they would keep routing to the lost clusters",
		})
		return
	}
	if len(b.plan.Steps) > 0 || len(ps.OutdatedProxies) > 0 || ps.Evidence[evidence.Proxies].Status == evidence.Failed {
		for _, s := range ps.clustersForProxies() {
			addProxyCheck(b, s, "/proxies/check", "")
		}
	}
	if len(b.plan.Recovery.Unfenced) > 0 {
		b.addNote("the proxies in " + joinWithAnd(b.plan.Recovery.Unfenced) + " still route to the lost replicas. Stop the applications " +
			"there [lost-proxies]")
	}
}

// noteRemovedProxies warns if a plan deletes the proxies.
func noteRemovedProxies(ps *planState, b *planBuilder) {
	if slices.ContainsFunc(b.plan.Objects, func(c ObjectChange) bool {
		return c.Action == ActionDelete && c.Object.IsBuiltinKind("Deployment") && ps.Profile.Endpoints != nil &&
			ps.Topology.Spec.Endpoints == nil && c.Object.Name == regions.ProxyName(ps.Topology.Metadata.Name)
	}) {
		b.addNote("the proxies are deleted, so applications that use Service " + regions.EndpointServiceName(ps.Topology.Metadata.Name) +
			" lose the database [proxies-removed]")
	}
}

package simulator

import (
	"reflect"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func (c *fakeCluster) observeForPlan(desired []map[string]any) planner.Observation {
	if c.apiUnreachable {
		return planner.Observation{Cluster: c.name, Unreachable: c.newUnreachableError().Reason()}
	}
	if namespace := c.deployedNamespace(); namespace != "" && namespace != c.clusterSpec().Namespace {
		return c.observeEmptyNamespace(namespace)
	}
	o := planner.Observation{Cluster: c.name, State: c.observedState()}
	for _, object := range desired {
		o.Objects = append(o.Objects, c.dryRunApply(object))
	}
	return o
}

// dryRunApply simulates a server-side dry run. A StatefulSet keeps its current volume size and StorageClass.
func (c *fakeCluster) dryRunApply(object map[string]any) regions.ObjectState {
	ref := planner.RefOf(object)
	state := regions.ObjectState{Ref: ref, After: object}
	live := c.objects[ref]
	if s := c.statefulSets[ref.Name]; ref.IsBuiltinKind("StatefulSet") && s != nil {
		object = regions.WithLivePVCMetadata(object, s.object)
		live = withTemplateAndReplicas(s.object, s.spec.template, s.spec.replicas)
		state.After = withTemplateAndReplicas(object, regions.WithQuantitiesOf(podTemplateOf(object), s.spec.template), s.spec.replicas)
	} else if terminating := c.terminatingSets[ref.Name]; ref.IsBuiltinKind("StatefulSet") && terminating != nil {
		live = terminating
		state.After = withTemplateAndReplicas(object, podTemplateOf(object), terminating["spec"].(map[string]any)["replicas"].(int))
		state.After["metadata"] = terminating["metadata"]
	}
	state.Live, state.Rejected = live, validateImmutableFields(ref, live,
		regions.WithLivePVCMetadata(regions.WithVolumeTemplates(state.After, regions.VolumeTemplatesOf(live)), live))
	return state
}

// deployedNamespace returns "" if the deployment is not installed in this cluster.
func (c *fakeCluster) deployedNamespace() string {
	for _, s := range c.statefulSets {
		return planner.RefOf(s.object).Namespace
	}
	return ""
}

// observeEmptyNamespace returns the state of the topology's namespace while the deployment runs in a different one.
func (c *fakeCluster) observeEmptyNamespace(deployedIn string) planner.Observation {
	return planner.Observation{Cluster: c.name, State: regions.ClusterState{
		Cluster: c.name, Region: c.region, ServerVersion: "v1.37.2", UID: c.uid, Sandbox: true, Nodes: c.nodeStates(),
		Namespace: c.clusterSpec().Namespace, ElsewhereNamespaces: []string{deployedIn},
	}}
}

// validateImmutableFields returns the API server's rejection of a change to an immutable field, or "" (kubernetes,
// ValidateStatefulSetUpdate and ValidateServiceUpdate).
func validateImmutableFields(ref regions.ObjectRef, live, after map[string]any) string {
	was, _ := live["spec"].(map[string]any)
	is, _ := regions.WithQuantitiesOf(after, live)["spec"].(map[string]any)
	if was == nil || is == nil {
		return ""
	}
	switch {
	case ref.IsBuiltinKind("StatefulSet"):
		changeable := []string{
			"replicas", "ordinals", "template", "updateStrategy", "revisionHistoryLimit",
			"persistentVolumeClaimRetentionPolicy", "minReadySeconds",
		}
		if anyFieldDiffers(was, is, func(field string) bool { return !slices.Contains(changeable, field) }) {
			return "StatefulSet.apps \"" + ref.Name + "\" is invalid: spec: Forbidden: updates to statefulset spec for fields other than " +
				"'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', " +
				"'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden"
		}
	case ref.IsBuiltinKind("Service") && anyFieldDiffers(was, is, func(field string) bool { return field == "clusterIP" }):
		return "Service \"" + ref.Name + "\" is invalid: spec.clusterIPs[0]: Invalid value: may not change once set"
	}
	return ""
}

func anyFieldDiffers(was, is map[string]any, chosen func(field string) bool) bool {
	for _, fields := range []map[string]any{was, is} {
		for field := range fields {
			if chosen(field) && !reflect.DeepEqual(was[field], is[field]) {
				return true
			}
		}
	}
	return false
}

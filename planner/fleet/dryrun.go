package fleet

import (
	"reflect"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func (c *cluster) observation(desired []map[string]any) planner.Observation {
	if c.silent {
		return planner.Observation{Cluster: c.name, Unreachable: c.unreachable().Reason()}
	}
	if home := c.home(); home != "" && home != c.declared().Namespace {
		return c.elsewhere(home)
	}
	o := planner.Observation{Cluster: c.name, State: c.state()}
	for _, object := range desired {
		o.Objects = append(o.Objects, c.compare(object))
	}
	return o
}

// compare simulates a server-side dry run. A StatefulSet keeps its current volume size and StorageClass.
func (c *cluster) compare(object map[string]any) regions.ObjectState {
	ref := planner.RefOf(object)
	state := regions.ObjectState{Ref: ref, After: object}
	live := c.objects[ref]
	if s := c.sets[ref.Name]; ref.Is("StatefulSet") && s != nil {
		live = setObject(s.object, s.spec.template, s.spec.replicas)
		state.After = setObject(object, regions.WithQuantitiesOf(templateOf(object), s.spec.template), s.spec.replicas)
	} else if ending := c.ending[ref.Name]; ref.Is("StatefulSet") && ending != nil {
		live = ending
		state.After = setObject(object, templateOf(object), ending["spec"].(map[string]any)["replicas"].(int))
		state.After["metadata"] = ending["metadata"]
	}
	state.Live, state.Rejected = live, rejected(ref, live, regions.WithVolumes(state.After, regions.VolumesOf(live)))
	return state
}

// home returns "" if the deployment is not installed in this cluster.
func (c *cluster) home() string {
	for _, s := range c.sets {
		return planner.RefOf(s.object).Namespace
	}
	return ""
}

// elsewhere returns the state of the topology's namespace while the deployment runs in a different one.
func (c *cluster) elsewhere(home string) planner.Observation {
	return planner.Observation{Cluster: c.name, State: regions.ClusterState{
		Cluster: c.name, Region: c.region, ServerVersion: "v1.37.2", UID: c.uid, Sandbox: true, Nodes: c.nodes(),
		Namespace: c.declared().Namespace, ElsewhereNamespaces: []string{home},
	}}
}

// rejected returns the API server's rejection of a change to an immutable field, or "" (kubernetes, ValidateStatefulSetUpdate and
// ValidateServiceUpdate).
func rejected(ref regions.ObjectRef, live, after map[string]any) string {
	was, _ := live["spec"].(map[string]any)
	is, _ := regions.WithQuantitiesOf(after, live)["spec"].(map[string]any)
	if was == nil || is == nil {
		return ""
	}
	switch {
	case ref.Is("StatefulSet"):
		changeable := []string{
			"replicas", "ordinals", "template", "updateStrategy", "revisionHistoryLimit",
			"persistentVolumeClaimRetentionPolicy", "minReadySeconds",
		}
		if differ(was, is, func(field string) bool { return !slices.Contains(changeable, field) }) {
			return "StatefulSet.apps \"" + ref.Name + "\" is invalid: spec: Forbidden: updates to statefulset spec for fields other than " +
				"'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', " +
				"'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden"
		}
	case ref.Is("Service") && differ(was, is, func(field string) bool { return field == "clusterIP" }):
		return "Service \"" + ref.Name + "\" is invalid: spec.clusterIPs[0]: Invalid value: may not change once set"
	}
	return ""
}

func differ(was, is map[string]any, chosen func(field string) bool) bool {
	for _, fields := range []map[string]any{was, is} {
		for field := range fields {
			if chosen(field) && !reflect.DeepEqual(was[field], is[field]) {
				return true
			}
		}
	}
	return false
}

package fleet

import (
	"reflect"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// observation is what a plan is made from.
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

// compare is the server-side dry run of an object. That of a StatefulSet is made with the size and the class that its volumes have now.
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

// home is the namespace in which the deployment runs here; empty: it does not.
func (c *cluster) home() string {
	for _, s := range c.sets {
		return planner.RefOf(s.object).Namespace
	}
	return ""
}

// elsewhere is what is seen in a namespace in which nothing is yet, while the deployment runs in another one.
func (c *cluster) elsewhere(home string) planner.Observation {
	return planner.Observation{Cluster: c.name, State: regions.ClusterState{
		Cluster: c.name, Region: c.region, ServerVersion: "v1.37.2", UID: c.uid, Sandbox: true, Nodes: c.nodes(),
		Namespace: c.declared().Namespace, ElsewhereNamespaces: []string{home},
	}}
}

// rejected is the API server's answer to a change of what can never change (kubernetes, ValidateStatefulSetUpdate and
// ValidateServiceUpdate); empty: it takes the object.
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

// differ tells whether any of the chosen fields has another value.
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

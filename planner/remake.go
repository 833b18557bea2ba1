package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// remake recreates, without deleting their pods, the StatefulSets whose volumeClaimTemplates differ from the topology. It runs after the
// update, because a new StatefulSet has only one pod template, and before the scale-up, which uses the new volumeClaimTemplates.
func remake(pic *picture, d *draft) {
	for _, p := range pic.pools() {
		if !p.otherVolumes() {
			continue
		}
		s := p.site
		step := Step{
			ID: s.name + "/remake/" + p.name, Kind: KindRemake, Cluster: s.name, Region: s.region,
			Summary: fmt.Sprintf("Recreate StatefulSet %s/%s (pods keep running)", s.name, p.name),
			Why:     "volumeClaimTemplates are immutable; no pod restarts",
			Payload: Payload{Pool: p.name, NewDisks: pic.NewDisks},
		}
		if slices.ContainsFunc(d.plan.Held, func(h Held) bool { return h.Cluster == s.name }) {
			d.putOff(step, "the StatefulSet's pods must be restarted first")
			continue
		}
		if id, stuck := stuckTerminating(d, p); stuck {
			d.putOffUntil(step, "the StatefulSet must be recreated, and the new StatefulSet cannot adopt a pod that is terminating",
				"pod "+id.String()+" has terminated (its node must recover or be deleted)")
			continue
		}
		if checkGitOps(pic, d, p, step) {
			d.link(step)
		}
	}
}

// stuckTerminating returns a replica whose pod cannot finish terminating because its node is down, unless an earlier step waits for it.
func stuckTerminating(d *draft, p *pool) (regions.ReplicaID, bool) {
	for _, pod := range p.site.state.Pods {
		if pod.ID.Pool == p.name && pod.Terminating && isOnNotReadyNode(p.site.state, pod) && d.members.Down[pod.ID] {
			return pod.ID, true
		}
	}
	return regions.ReplicaID{}, false
}

// refuseRemake refuses to recreate a StatefulSet if that would delete its PVCs, or drop fields that other managers set.
func refuseRemake(pic *picture, d *draft, p *pool) {
	s := p.site
	set := FindSet(s.state, p.name)
	remounts := slices.ContainsFunc(pic.replicasToRemount(), func(id regions.ReplicaID) bool { return pic.findPool(id) == p })
	if set == nil || !p.otherVolumes() && !remounts {
		return
	}
	cannot := func(why, hint string) {
		d.refuse(Refusal{
			Code: "cannot-remake", Cluster: s.name, Hint: hint,
			Message: fmt.Sprintf("%s: StatefulSet %s must be recreated without deleting its pods, but %s", s.name, p.name, why),
		})
	}
	if textAt(s.desiredSet(p.name), "spec.persistentVolumeClaimRetentionPolicy.whenDeleted") == "Delete" {
		cannot("its retention policy would delete its PVCs", "set persistentVolumeClaimRetentionPolicy.whenDeleted to Retain")
	}
	if fields := p.foreignFields(*set); len(fields) > 0 {
		cannot("that would restart the replicas, because it drops pod template fields set by other field managers: "+enumerate(fields),
			"add these fields with their current values to spec.patches, or remove them from the StatefulSet first"+p.annotationsPatch())
	}
}

// foreignFields returns the pod template fields that other managers set and the overlay lacks, each with its manager.
func (p *pool) foreignFields(set regions.StatefulSetState) []string {
	object := findSetObject(p.site.objects, p.name)
	if object == nil {
		return nil
	}
	added := slices.DeleteFunc(diffObjects(inSet(podTemplate(p.site.desiredSet(p.name))), inSet(podTemplate(object.After))),
		func(f FieldChange) bool { return f.Before != nil })
	var out []string
	for _, w := range set.TemplateWriters {
		among := func(f FieldChange) bool { return samePath(f.Path, w.Field) || samePath(w.Field, f.Path) }
		if slices.ContainsFunc(added, among) && !hasDefault(w.Field) {
			out = append(out, regions.InLine(fmt.Sprintf("%s (%s)", strings.TrimPrefix(w.Field, "."), w.Manager)))
		}
	}
	return out
}

// annotationsPatch returns the end of a hint: a patch that keeps the pod template annotations from other managers, such as `kubectl
// rollout restart`. It is empty if there are none.
func (p *pool) annotationsPatch() string {
	of := func(set map[string]any) map[string]any {
		metadata, _ := podTemplate(set)["metadata"].(map[string]any)
		annotations, _ := metadata["annotations"].(map[string]any)
		return annotations
	}
	own, others := of(p.site.desiredSet(p.name)), maps.Clone(of(findSetObject(p.site.objects, p.name).After))
	maps.DeleteFunc(others, func(key string, _ any) bool { return own[key] != nil })
	if len(others) == 0 {
		return ""
	}
	patch := inSet(map[string]any{"metadata": map[string]any{"annotations": others}})
	patch["apiVersion"], patch["kind"], patch["metadata"] = "apps/v1", "StatefulSet", map[string]any{"name": p.name}
	return fmt.Sprintf("; to keep the annotations, add under cluster %s: patches: [{patch: '%s'}]", p.site.name,
		regions.OneLine(strings.ReplaceAll(compactJSON(patch), "'", "''")))
}

// hasDefault reports whether the API server defaults this pod template field (kubernetes, pkg/apis/core/v1/defaults.go). A manager that
// created the object without server-side apply owns these fields too.
func hasDefault(field string) bool {
	return slices.Contains([]string{
		"dnsPolicy", "restartPolicy", "schedulerName", "securityContext", "terminationGracePeriodSeconds", "serviceAccount",
		"imagePullPolicy", "resources", "terminationMessagePath", "terminationMessagePolicy", "protocol", "scheme", "path", "apiVersion",
		"fieldRef", "resourceFieldRef", "defaultMode", "timeoutSeconds", "periodSeconds", "successThreshold", "failureThreshold", "type",
	}, field[strings.LastIndexByte(field, '.')+1:])
}

// RunningTemplate returns the pod template that all pods of a StatefulSet run. If they differ, or are missing or terminating, it instead
// returns the condition to wait for before recreating the StatefulSet.
func RunningTemplate(state regions.ClusterState, set regions.StatefulSetState) (template map[string]any, waitsFor string) {
	if set.ObservedGeneration < set.Generation {
		return nil, fmt.Sprintf("the controller in %s to process the latest change to StatefulSet %s", state.Cluster, set.Name)
	}
	pods := slices.DeleteFunc(slices.Clone(state.Pods), func(p regions.PodState) bool { return p.ID.Pool != set.Name })
	revision := set.UpdateRevision
	for i, pod := range pods {
		switch {
		case pod.Terminating || pod.ID.Ordinal >= set.Replicas:
			return nil, "pod " + pod.ID.String() + " to terminate"
		case pod.Loose != nil:
			return nil, "pod " + pod.ID.String() + " to be adopted by its StatefulSet"
		case i > 0 && pod.Revision != revision:
			return nil, fmt.Sprintf("all pods of StatefulSet %s in %s to run the same pod template", set.Name, state.Cluster)
		}
		revision = pod.Revision
	}
	at := slices.IndexFunc(set.Revisions, func(r regions.Revision) bool { return r.Name == revision && r.Template != nil })
	switch {
	case len(pods) < set.Replicas:
		return nil, fmt.Sprintf("all pods of StatefulSet %s in %s to exist", set.Name, state.Cluster)
	case at < 0:
		return nil, fmt.Sprintf("ControllerRevision %s in %s", regions.InLine(revision), state.Cluster)
	}
	return plainTemplate(set.Revisions[at].Template), ""
}

// onlyVolumes reports whether only the volumeClaimTemplates change, which an apply cannot do.
func (c ObjectChange) onlyVolumes() bool {
	return len(c.Fields) > 0 && !slices.ContainsFunc(c.Fields, func(f FieldChange) bool {
		return !strings.HasPrefix(f.Path, "spec.volumeClaimTemplates")
	})
}

func (p *Plan) remakes(cluster, pool string) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Traits().Orphans && s.Cluster == cluster && s.Payload.Pool == pool })
}

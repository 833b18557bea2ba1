package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// recreateStatefulSets recreates, without deleting their pods, the StatefulSets whose volumeClaimTemplates differ from the topology. It
// runs after the update, because a new StatefulSet has only one pod template, and before the scale-up, which uses the new
// volumeClaimTemplates.
func recreateStatefulSets(ps *planState, b *planBuilder) {
	for _, p := range ps.allPools() {
		if !p.pvcTemplatesDiffer() {
			continue
		}
		s := p.cluster
		step := Step{
			ID: s.name + "/remake/" + p.name, Kind: KindRecreateStatefulSet, Cluster: s.name, Region: s.region,
			Summary: fmt.Sprintf("Recreate StatefulSet %s/%s (pods keep running)", s.name, p.name),
			Why:     "volumeClaimTemplates are immutable; no pod restarts",
			Payload: Payload{Pool: p.name, NewVolumesOnly: ps.NewVolumesOnly},
		}
		if slices.ContainsFunc(b.plan.Held, func(h DeferredStep) bool { return h.Cluster == s.name }) {
			b.deferStep(step, "the StatefulSet's pods must be restarted first")
			continue
		}
		if id, stuck := findStuckTerminatingPod(b, p); stuck {
			b.deferStepUntil(step, "the StatefulSet must be recreated, and the new StatefulSet cannot adopt a pod that is terminating",
				"pod "+id.String()+" has terminated (its node is not ready; see "+lostNodeRunbook+")")
			continue
		}
		if checkGitOps(ps, b, p, step) {
			b.chainStep(step)
		}
	}
}

// findStuckTerminatingPod returns a replica whose pod cannot finish terminating because its node is down, unless an earlier step waits
// for it.
func findStuckTerminatingPod(b *planBuilder, p *pool) (regions.ReplicaID, bool) {
	for _, pod := range p.cluster.state.AllPods() {
		if pod.ID.Pool == p.name && !p.observe(pod.ID.Ordinal).IsLive() && isOnNotReadyNode(p.cluster.state, pod) &&
			b.members.Down[pod.ID] {
			return pod.ID, true
		}
	}
	return regions.ReplicaID{}, false
}

// refuseUnsafeRecreation refuses to recreate a StatefulSet if that would delete its PVCs, or drop fields that other managers set.
func refuseUnsafeRecreation(ps *planState, b *planBuilder, p *pool) {
	s := p.cluster
	sts := FindStatefulSet(s.state, p.name)
	remounts := slices.ContainsFunc(ps.replicasToRemount(), func(id regions.ReplicaID) bool { return ps.findPool(id) == p })
	if sts == nil || !p.pvcTemplatesDiffer() && !remounts {
		return
	}
	refuse := func(why, hint string) {
		b.addRefusal(Refusal{
			Code: "cannot-remake", Cluster: s.name, Hint: hint,
			Message: fmt.Sprintf("%s: StatefulSet %s must be recreated without deleting its pods, but %s", s.name, p.name, why),
		})
	}
	if fieldText(s.desiredStatefulSet(p.name), "spec.persistentVolumeClaimRetentionPolicy.whenDeleted") == "Delete" {
		refuse("its retention policy would delete its PVCs", "set persistentVolumeClaimRetentionPolicy.whenDeleted to Retain")
	}
	if fields := p.foreignTemplateFields(*sts); len(fields) > 0 {
		refuse("that would restart the replicas, because it drops pod template fields set by other field managers: "+joinWithAnd(fields),
			"add these fields with their current values to spec.patches, or remove them from the StatefulSet first"+p.keepAnnotationsHint())
	}
}

// foreignTemplateFields returns the pod template fields that other managers set and the overlay lacks, each with its manager.
func (p *pool) foreignTemplateFields(sts regions.StatefulSetState) []string {
	object := findStatefulSetObject(p.cluster.objects, p.name)
	if object == nil {
		return nil
	}
	added := slices.DeleteFunc(diffObjects(wrapInStatefulSet(podTemplate(p.cluster.desiredStatefulSet(p.name))),
		wrapInStatefulSet(podTemplate(object.After))),
		func(f FieldChange) bool { return f.Before != nil })
	var out []string
	for _, w := range sts.TemplateWriters {
		among := func(f FieldChange) bool { return isPathPrefix(f.Path, w.Field) || isPathPrefix(w.Field, f.Path) }
		if slices.ContainsFunc(added, among) && !hasServerDefault(w.Field) {
			out = append(out, texts.SafeValue(fmt.Sprintf("%s (%s)", strings.TrimPrefix(w.Field, "."), w.Manager)))
		}
	}
	return out
}

// keepAnnotationsHint returns the end of a hint: a patch that keeps the pod template annotations from other managers, such as `kubectl
// rollout restart`. It is empty if there are none.
func (p *pool) keepAnnotationsHint() string {
	of := func(sts map[string]any) map[string]any {
		metadata, _ := podTemplate(sts)["metadata"].(map[string]any)
		annotations, _ := metadata["annotations"].(map[string]any)
		return annotations
	}
	own, others := of(p.cluster.desiredStatefulSet(p.name)), maps.Clone(of(findStatefulSetObject(p.cluster.objects, p.name).After))
	maps.DeleteFunc(others, func(key string, _ any) bool { return own[key] != nil })
	if len(others) == 0 {
		return ""
	}
	patch := wrapInStatefulSet(map[string]any{"metadata": map[string]any{"annotations": others}})
	patch["apiVersion"], patch["kind"], patch["metadata"] = "apps/v1", "StatefulSet", map[string]any{"name": p.name}
	return fmt.Sprintf("; to keep the annotations, add under cluster %s: patches: [{patch: '%s'}]", p.cluster.name,
		texts.SafeLine(strings.ReplaceAll(compactJSON(patch), "'", "''")))
}

// hasServerDefault reports whether the API server defaults this pod template field (kubernetes, pkg/apis/core/v1/defaults.go). A manager
// that created the object without server-side apply owns these fields too.
func hasServerDefault(field string) bool {
	return slices.Contains([]string{
		"dnsPolicy", "restartPolicy", "schedulerName", "securityContext", "terminationGracePeriodSeconds", "serviceAccount",
		"imagePullPolicy", "resources", "terminationMessagePath", "terminationMessagePolicy", "protocol", "scheme", "path", "apiVersion",
		"fieldRef", "resourceFieldRef", "defaultMode", "timeoutSeconds", "periodSeconds", "successThreshold", "failureThreshold", "type",
	}, field[strings.LastIndexByte(field, '.')+1:])
}

// RunningTemplate returns the pod template that all pods of a StatefulSet run. If they differ, or are missing or terminating, it instead
// returns the condition to wait for before recreating the StatefulSet.
func RunningTemplate(state regions.ClusterState, sts regions.StatefulSetState) (template map[string]any, waitCondition string) {
	if sts.ObservedGeneration < sts.Generation {
		return nil, fmt.Sprintf("the controller in %s to process the latest change to StatefulSet %s", state.Cluster, sts.Name)
	}
	pods := slices.DeleteFunc(slices.Clone(state.AllPods()), func(p regions.PodState) bool { return p.ID.Pool != sts.Name })
	revision := sts.UpdateRevision
	for i, pod := range pods {
		switch {
		case !replicas.Of(state, pod.ID).IsLive() || pod.ID.Ordinal >= sts.Replicas:
			return nil, "pod " + pod.ID.String() + " to terminate"
		case pod.Orphaned != nil:
			return nil, "pod " + pod.ID.String() + " to be adopted by its StatefulSet"
		case i > 0 && pod.Revision != revision:
			return nil, fmt.Sprintf("all pods of StatefulSet %s in %s to run the same pod template", sts.Name, state.Cluster)
		}
		revision = pod.Revision
	}
	at := slices.IndexFunc(sts.Revisions, func(r regions.Revision) bool { return r.Name == revision && r.Template != nil })
	switch {
	case len(pods) < sts.Replicas:
		return nil, fmt.Sprintf("all pods of StatefulSet %s in %s to exist", sts.Name, state.Cluster)
	case at < 0:
		return nil, fmt.Sprintf("ControllerRevision %s in %s", texts.SafeValue(revision), state.Cluster)
	}
	return normalizeTemplate(sts.Revisions[at].Template), ""
}

// changesOnlyPVCTemplates reports whether only the volumeClaimTemplates change, which an apply cannot do.
func (c ObjectChange) changesOnlyPVCTemplates() bool {
	return len(c.Fields) > 0 && !slices.ContainsFunc(c.Fields, func(f FieldChange) bool {
		return !strings.HasPrefix(f.Path, "spec.volumeClaimTemplates")
	})
}

func (p *Plan) recreatesStatefulSet(cluster, pool string) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Traits().Orphans && s.Cluster == cluster && s.Payload.Pool == pool })
}

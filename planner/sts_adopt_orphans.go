package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// A deleted StatefulSet is recreated as it was. Its controller adopts the orphaned pods, and terminates those beyond its replica count.
// The StatefulSet therefore starts with enough replicas for all pods, a pinned partition, and the template that they run. Topology
// changes follow as a normal update.

// AdoptOrphans returns the StatefulSet to create so that it adopts a pool's orphaned pods, or the desired object if there are none.
// previous has the templates of the recorded topology, for pods whose ControllerRevision is gone. It fails if the pods cannot be adopted.
func AdoptOrphans(state regions.ClusterState, desired map[string]any, previous PodTemplates) (map[string]any, error) {
	pool := RefOf(desired).Name
	pods := state.OrphanedPods(pool)
	if len(pods) == 0 {
		return desired, nil
	}
	if problems := adoptionProblems(pods, desired); len(problems) > 0 {
		return nil, fmt.Errorf("cannot recreate StatefulSet %s in %s and adopt its running pods: %s", pool, state.Cluster,
			strings.Join(problems, "; "))
	}
	origin := findPodOrigin(state, pods, previous[state.Cluster][pool])
	return WithTemplate(desired, origin.template), nil
}

// WithTemplate returns a copy of a StatefulSet with another pod template, or the original if template is nil.
func WithTemplate(sts, template map[string]any) map[string]any {
	if template == nil {
		return sts
	}
	out, spec := maps.Clone(sts), maps.Clone(specOf(sts))
	spec["template"], out["spec"] = template, spec
	return out
}

// podOrigin is the template from which orphaned pods were created.
type podOrigin struct {
	template map[string]any // nil if unknown
	revision string         // its ControllerRevision; empty if the template is from the recorded topology, without defaults
}

// findPodOrigin prefers the ControllerRevision of the lowest running ordinal: updates start at the highest, and a broken template may be
// why the StatefulSet was deleted. It falls back to the recorded template, and then to the pods that are not running.
func findPodOrigin(state regions.ClusterState, pods []regions.PodState, recorded map[string]any) podOrigin {
	if origin := originFromRevisions(state, slices.DeleteFunc(slices.Clone(pods), func(p regions.PodState) bool {
		return !p.Running()
	})); origin.template != nil {
		return origin
	}
	if recorded != nil {
		return podOrigin{template: recorded}
	}
	return originFromRevisions(state, pods)
}

func originFromRevisions(state regions.ClusterState, pods []regions.PodState) podOrigin {
	for _, pod := range pods {
		i := slices.IndexFunc(state.OrphanedRevisions, func(r regions.Revision) bool { return r.Name == pod.Revision && r.Template != nil })
		if i >= 0 {
			return podOrigin{normalizeTemplate(state.OrphanedRevisions[i].Template), pod.Revision}
		}
	}
	return podOrigin{}
}

// NeedsPreviousTemplates reports whether the plan needs Input.PreviousTemplates: an initialised database lacks a StatefulSet, and no
// ControllerRevision has the template of its running pods.
func NeedsPreviousTemplates(in Input) bool {
	ps := newPlanState(in)
	return ps.stage.IsInstalled() && slices.ContainsFunc(ps.everyPool(), func(p *pool) bool {
		state := p.cluster.state
		if p.cluster.isUnavailable() || FindStatefulSet(state, p.name) != nil || p.members == 0 {
			return false
		}
		return findPodOrigin(state, state.OrphanedPods(p.name), map[string]any{}).revision == ""
	})
}

// PodTemplatesOf returns the pod templates of built objects, by cluster.
func PodTemplatesOf(desired map[string][]map[string]any) PodTemplates {
	out := PodTemplates{}
	for cluster, objects := range desired {
		out[cluster] = map[string]map[string]any{}
		for _, object := range objects {
			if ref := RefOf(object); ref.IsBuiltinKind("StatefulSet") {
				out[cluster][ref.Name] = podTemplate(object)
			}
		}
	}
	return out
}

// adoptionProblems lists why the new StatefulSet could not adopt the pods: another owner, a selector mismatch, or different PVCs.
func adoptionProblems(pods []regions.PodState, object map[string]any) []string {
	var out []string
	for _, pod := range pods {
		if pod.Orphaned.Owner != "" {
			out = append(out, fmt.Sprintf("pod %s is owned by %s", pod.ID, pod.Orphaned.Owner))
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(SelectorOf(object))) {
			if want := SelectorOf(object)[key]; pod.Orphaned.Labels[key] != want {
				out = append(out, fmt.Sprintf("pod %s is missing label %s=%s", pod.ID, key, want))
			}
		}
		for _, name := range PVCTemplateNames(object) {
			if pvc := name + "-" + pod.ID.Pod(); !slices.Contains(pod.Orphaned.PVCs, pvc) {
				out = append(out, fmt.Sprintf("pod %s does not mount PVC %s", pod.ID, pvc))
			}
		}
	}
	return out
}

func specOf(object map[string]any) map[string]any {
	spec, _ := object["spec"].(map[string]any)
	return spec
}

// SelectorOf returns the labels by which a StatefulSet selects its pods.
func SelectorOf(sts map[string]any) map[string]string {
	selector, _ := specOf(sts)["selector"].(map[string]any)
	labels, _ := selector["matchLabels"].(map[string]any)
	out := map[string]string{}
	for key, value := range labels {
		if text, isText := value.(string); isText {
			out[key] = text
		}
	}
	return out
}

// PVCTemplateNames returns the names of a StatefulSet's volumeClaimTemplates.
func PVCTemplateNames(sts map[string]any) []string {
	templates, _ := specOf(sts)["volumeClaimTemplates"].([]any)
	var out []string
	for _, t := range templates {
		pvc, _ := t.(map[string]any)
		if name := fieldText(pvc, "metadata.name"); name != "" {
			out = append(out, name)
		}
	}
	return out
}

// adoptingStatefulSet returns the StatefulSet that a run will create for a pool's orphaned pods, or nil if there are none. The plan
// treats it as existing.
func (p *pool) adoptingStatefulSet(ps *planState) *regions.StatefulSetState {
	pods := p.cluster.state.OrphanedPods(p.name)
	desired := p.cluster.desiredStatefulSet(p.name)
	if desired == nil || len(pods) == 0 {
		return nil
	}
	revision, size := pods[0].Revision, pods[len(pods)-1].ID.Ordinal+1
	if origin := findPodOrigin(p.cluster.state, pods, ps.PreviousTemplates[p.cluster.name][p.name]); origin.revision != "" {
		revision = origin.revision
	}
	return &regions.StatefulSetState{
		Name: p.name, Generation: 1, ObservedGeneration: 1, Replicas: size, Partition: size,
		Parallel: fieldText(desired, "spec.podManagementPolicy") == "Parallel", CurrentRevision: revision, UpdateRevision: revision,
		Revisions: p.cluster.state.OrphanedRevisions, ReplicasManagers: []string{RolloutManager},
		PartitionManagers: []string{RolloutManager},
	}
}

// compareOrphanTemplates compares the template of the orphaned pods with the desired one.
func (p *pool) compareOrphanTemplates(ps *planState, object *regions.ObjectState) {
	p.template = podTemplate(object.After)
	if p.usesPreviousTemplate() {
		p.templateChanged, p.targetRevision = true, ""
		return
	}
	origin := findPodOrigin(p.cluster.state, p.cluster.state.OrphanedPods(p.name), ps.PreviousTemplates[p.cluster.name][p.name])
	switch {
	case origin.template == nil:
	case origin.revision != "":
		p.templateChanged = p.template != nil && !equalValues(origin.template, normalizeTemplate(p.template))
	default: // neither template has the API server's defaults
		p.templateChanged = !equalValues(origin.template, podTemplate(p.cluster.desiredStatefulSet(p.name)))
		// the pods may run another revision
		if name := findMatchingRevision(p.live.Revisions, p.template); !p.templateChanged && name != "" {
			p.live.CurrentRevision, p.live.UpdateRevision, p.targetRevision = name, name, name
		}
	}
	if p.templateChanged {
		p.targetRevision = findMatchingRevision(p.live.Revisions, p.template)
	}
}

// refuseUnadoptablePods refuses orphaned pods that a new StatefulSet could not adopt, and notes those that it will adopt.
func refuseUnadoptablePods(_ *planState, b *planBuilder, s *targetCluster) {
	for _, p := range s.pools {
		pods := s.state.OrphanedPods(p.name)
		if len(pods) == 0 {
			continue
		}
		if problems := adoptionProblems(pods, s.desiredStatefulSet(p.name)); len(problems) > 0 {
			b.addRefusal(Refusal{
				Code: "unfit-pods", Cluster: s.name,
				Message: s.missingStatefulSetMessage(p.name) + ". Its pods still exist, but a recreated StatefulSet could not adopt " +
					"them: " +
					strings.Join(problems,
						"; "),
				Hint: restoreLabelsHint(s, pods, s.desiredStatefulSet(p.name)) + "change the topology or your manifests so that the " +
					"StatefulSet " +
					"matches the labels and volumes of these pods",
			})
			continue
		}
		b.addNote(fmt.Sprintf("%s; it will be recreated and adopt the orphaned pods (%s) without restarting them",
			s.missingStatefulSetMessage(p.name),
			joinIDs(podReplicaIDs(pods))))
	}
	refuseForeignOwnedPods(b, s)
}

// restoreLabelsHint returns the commands that restore missing selector labels, or "" if none is missing.
func restoreLabelsHint(s *targetCluster, pods []regions.PodState, sts map[string]any) string {
	var out []string
	for _, pod := range pods {
		var missing []string
		for key, value := range SelectorOf(sts) {
			if pod.Orphaned.Labels[key] != value {
				missing = append(missing, key+"="+value)
			}
		}
		if slices.Sort(missing); len(missing) > 0 && pod.Orphaned.Owner == "" {
			out = append(out, labelPodCommand(s.spec, pod.ID, missing))
		}
	}
	if len(out) == 0 {
		return ""
	}
	return "restore the labels: " + strings.Join(out, "; ") + "; or "
}

func labelPodCommand(c regions.Cluster, id regions.ReplicaID, labels []string) string {
	return fmt.Sprintf("kubectl --context %s -n %s label pod %s --overwrite %s", ShellQuote(c.Context), c.Namespace, id.Pod(),
		strings.Join(labels, " "))
}

// refuseForeignOwnedPods refuses if a pod of an existing StatefulSet has a different owner, and notes pods with missing labels.
func refuseForeignOwnedPods(b *planBuilder, s *targetCluster) {
	for _, pod := range s.state.AllPods() {
		switch {
		case pod.Orphaned == nil || FindStatefulSet(s.state, pod.ID.Pool) == nil:
		case pod.Orphaned.Owner != "":
			b.addRefusal(Refusal{
				Code: "unfit-pods", Cluster: s.name, Message: fmt.Sprintf("pod %s is owned by %s, not by StatefulSet %s", pod.ID,
					pod.Orphaned.Owner, pod.ID.Pool),
				Hint: "find out what created the pod. Once the pod is deleted, StatefulSet " + pod.ID.Pool + " creates a replacement",
			})
		case len(pod.Orphaned.Lacks) > 0:
			b.addNote(describeMissingLabels(s.spec, pod))
		}
	}
}

func describeMissingLabels(c regions.Cluster, pod regions.PodState) string {
	return fmt.Sprintf("pod %s is running, but is missing label %s, which its StatefulSet and Service select on. To restore the label: "+
		"%s", pod.ID, strings.Join(pod.Orphaned.Lacks, ", "), labelPodCommand(c, pod.ID, pod.Orphaned.Lacks))
}

func podReplicaIDs(pods []regions.PodState) []regions.ReplicaID {
	out := make([]regions.ReplicaID, len(pods))
	for i, pod := range pods {
		out[i] = pod.ID
	}
	return out
}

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

// TakeUp returns the StatefulSet to create so that it adopts a pool's orphaned pods, or the desired object if there are none. previous
// has the templates of the recorded topology, for pods whose ControllerRevision is gone. It fails if the pods cannot be adopted.
func TakeUp(state regions.ClusterState, desired map[string]any, former Templates) (map[string]any, error) {
	pool := RefOf(desired).Name
	pods := state.Adrift(pool)
	if len(pods) == 0 {
		return desired, nil
	}
	if problems := unfit(pods, desired); len(problems) > 0 {
		return nil, fmt.Errorf("cannot recreate StatefulSet %s in %s and adopt its running pods: %s", pool, state.Cluster,
			strings.Join(problems, "; "))
	}
	was := formerOf(state, pods, former[state.Cluster][pool])
	return WithTemplate(desired, was.template), nil
}

// WithTemplate returns a copy of a StatefulSet with another pod template, or the original if template is nil.
func WithTemplate(set, template map[string]any) map[string]any {
	if template == nil {
		return set
	}
	out, spec := maps.Clone(set), maps.Clone(specOf(set))
	spec["template"], out["spec"] = template, spec
	return out
}

// formerly is the template from which orphaned pods were created.
type formerly struct {
	template map[string]any // nil if unknown
	revision string         // its ControllerRevision; empty if the template is from the recorded topology, without defaults
}

// formerOf prefers the ControllerRevision of the lowest running ordinal: updates start at the highest, and a broken template may be why
// the StatefulSet was deleted. It falls back to the recorded template, and then to the pods that are not running.
func formerOf(state regions.ClusterState, pods []regions.PodState, recorded map[string]any) formerly {
	if was := revisionOfPods(state, slices.DeleteFunc(slices.Clone(pods), func(p regions.PodState) bool {
		return !p.Running()
	})); was.template != nil {
		return was
	}
	if recorded != nil {
		return formerly{template: recorded}
	}
	return revisionOfPods(state, pods)
}

func revisionOfPods(state regions.ClusterState, pods []regions.PodState) formerly {
	for _, pod := range pods {
		i := slices.IndexFunc(state.LooseRevisions, func(r regions.Revision) bool { return r.Name == pod.Revision && r.Template != nil })
		if i >= 0 {
			return formerly{plainTemplate(state.LooseRevisions[i].Template), pod.Revision}
		}
	}
	return formerly{}
}

// NeedsFormer reports whether the plan needs Input.Former: an initialised database lacks a StatefulSet, and no ControllerRevision has the
// template of its running pods.
func NeedsFormer(in Input) bool {
	pic := newPicture(in)
	return pic.initialised && slices.ContainsFunc(pic.pools(), func(p *pool) bool {
		state := p.site.state
		if p.site.away() || FindSet(state, p.name) != nil || p.members == 0 {
			return false
		}
		return formerOf(state, state.Adrift(p.name), map[string]any{}).revision == ""
	})
}

// TemplatesOf returns the pod templates of built objects, by cluster.
func TemplatesOf(desired map[string][]map[string]any) Templates {
	out := Templates{}
	for cluster, objects := range desired {
		out[cluster] = map[string]map[string]any{}
		for _, object := range objects {
			if ref := RefOf(object); ref.Is("StatefulSet") {
				out[cluster][ref.Name] = podTemplate(object)
			}
		}
	}
	return out
}

// unfit lists why the new StatefulSet could not adopt the pods: another owner, a selector mismatch, or different PVCs.
func unfit(pods []regions.PodState, object map[string]any) []string {
	var out []string
	for _, pod := range pods {
		if pod.Loose.Owner != "" {
			out = append(out, fmt.Sprintf("pod %s is owned by %s", pod.ID, pod.Loose.Owner))
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(SelectorOf(object))) {
			if want := SelectorOf(object)[key]; pod.Loose.Labels[key] != want {
				out = append(out, fmt.Sprintf("pod %s is missing label %s=%s", pod.ID, key, want))
			}
		}
		for _, name := range ClaimTemplatesOf(object) {
			if claim := name + "-" + pod.ID.Pod(); !slices.Contains(pod.Loose.Claims, claim) {
				out = append(out, fmt.Sprintf("pod %s does not mount PVC %s", pod.ID, claim))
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
func SelectorOf(set map[string]any) map[string]string {
	selector, _ := specOf(set)["selector"].(map[string]any)
	labels, _ := selector["matchLabels"].(map[string]any)
	out := map[string]string{}
	for key, value := range labels {
		if text, isText := value.(string); isText {
			out[key] = text
		}
	}
	return out
}

// ClaimTemplatesOf returns the names of a StatefulSet's volumeClaimTemplates.
func ClaimTemplatesOf(set map[string]any) []string {
	templates, _ := specOf(set)["volumeClaimTemplates"].([]any)
	var out []string
	for _, t := range templates {
		claim, _ := t.(map[string]any)
		if name := textAt(claim, "metadata.name"); name != "" {
			out = append(out, name)
		}
	}
	return out
}

// takenUp returns the StatefulSet that a run will create for a pool's orphaned pods, or nil if there are none. The plan treats it as
// existing.
func (p *pool) takenUp(pic *picture) *regions.StatefulSetState {
	pods := p.site.state.Adrift(p.name)
	desired := p.site.desiredSet(p.name)
	if desired == nil || len(pods) == 0 {
		return nil
	}
	revision, size := pods[0].Revision, pods[len(pods)-1].ID.Ordinal+1
	if was := formerOf(p.site.state, pods, pic.Former[p.site.name][p.name]); was.revision != "" {
		revision = was.revision
	}
	return &regions.StatefulSetState{
		Name: p.name, Generation: 1, ObservedGeneration: 1, Replicas: size, Partition: size,
		Parallel: textAt(desired, "spec.podManagementPolicy") == "Parallel", CurrentRevision: revision, UpdateRevision: revision,
		Revisions: p.site.state.LooseRevisions, ReplicasManagers: []string{RolloutManager}, PartitionManagers: []string{RolloutManager},
	}
}

// readTakenUp compares the template of the orphaned pods with the desired one.
func (p *pool) readTakenUp(pic *picture, object *regions.ObjectState) {
	p.template = podTemplate(object.After)
	if p.comesBackAsBefore() {
		p.templateChanged, p.target = true, ""
		return
	}
	was := formerOf(p.site.state, p.site.state.Adrift(p.name), pic.Former[p.site.name][p.name])
	switch {
	case was.template == nil:
	case was.revision != "":
		p.templateChanged = p.template != nil && !equalValues(was.template, plainTemplate(p.template))
	default: // neither template has the API server's defaults
		p.templateChanged = !equalValues(was.template, podTemplate(p.site.desiredSet(p.name)))
		if name := revisionOf(p.live.Revisions, p.template); !p.templateChanged && name != "" { // the pods may run another revision
			p.live.CurrentRevision, p.live.UpdateRevision, p.target = name, name, name
		}
	}
	if p.templateChanged {
		p.target = revisionOf(p.live.Revisions, p.template)
	}
}

// refuseTakeUp refuses orphaned pods that a new StatefulSet could not adopt, and notes those that it will adopt.
func refuseTakeUp(_ *picture, d *draft, s *site) {
	for _, p := range s.pools {
		pods := s.state.Adrift(p.name)
		if len(pods) == 0 {
			continue
		}
		if problems := unfit(pods, s.desiredSet(p.name)); len(problems) > 0 {
			d.refuse(Refusal{
				Code: "unfit-pods", Cluster: s.name,
				Message: s.missingSet(p.name) + ". Its pods still exist, but a recreated StatefulSet could not adopt them: " +
					strings.Join(problems,
						"; "),
				Hint: labelsBack(s, pods, s.desiredSet(p.name)) + "change the topology or your manifests so that the StatefulSet " +
					"matches the labels and volumes of these pods",
			})
			continue
		}
		d.note(fmt.Sprintf("%s; it will be recreated and adopt the orphaned pods (%s) without restarting them", s.missingSet(p.name),
			joinIDs(idsOf(pods))))
	}
	refuseOwned(d, s)
}

// labelsBack returns the commands that restore missing selector labels, or "" if none is missing.
func labelsBack(s *site, pods []regions.PodState, set map[string]any) string {
	var out []string
	for _, pod := range pods {
		var lacks []string
		for key, value := range SelectorOf(set) {
			if pod.Loose.Labels[key] != value {
				lacks = append(lacks, key+"="+value)
			}
		}
		if slices.Sort(lacks); len(lacks) > 0 && pod.Loose.Owner == "" {
			out = append(out, labelCommand(s.cluster, pod.ID, lacks))
		}
	}
	if len(out) == 0 {
		return ""
	}
	return "restore the labels: " + strings.Join(out, "; ") + "; or "
}

func labelCommand(c regions.Cluster, id regions.ReplicaID, labels []string) string {
	return fmt.Sprintf("kubectl --context %s -n %s label pod %s --overwrite %s", ShellWord(c.Context), c.Namespace, id.Pod(),
		strings.Join(labels, " "))
}

// refuseOwned refuses if a pod of an existing StatefulSet has a different owner, and notes pods with missing labels.
func refuseOwned(d *draft, s *site) {
	for _, pod := range s.state.Pods {
		switch {
		case pod.Loose == nil || FindSet(s.state, pod.ID.Pool) == nil:
		case pod.Loose.Owner != "":
			d.refuse(Refusal{
				Code: "unfit-pods", Cluster: s.name, Message: fmt.Sprintf("pod %s is owned by %s, not by StatefulSet %s", pod.ID,
					pod.Loose.Owner, pod.ID.Pool),
				Hint: "find out what created the pod. Once the pod is deleted, StatefulSet " + pod.ID.Pool + " creates a replacement",
			})
		case len(pod.Loose.Lacks) > 0:
			d.note(letGo(s.cluster, pod))
		}
	}
}

func letGo(c regions.Cluster, pod regions.PodState) string {
	return fmt.Sprintf("pod %s is running, but is missing label %s, which its StatefulSet and Service select on. To restore the label: "+
		"%s", pod.ID, strings.Join(pod.Loose.Lacks, ", "), labelCommand(c, pod.ID, pod.Loose.Lacks))
}

func idsOf(pods []regions.PodState) []regions.ReplicaID {
	out := make([]regions.ReplicaID, len(pods))
	for i, pod := range pods {
		out[i] = pod.ID
	}
	return out
}

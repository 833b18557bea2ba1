package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// mutableStatefulSetFields returns the spec fields that may be updated (kubernetes, pkg/apis/apps/validation ValidateStatefulSetUpdate).
func mutableStatefulSetFields() []string {
	return []string{
		"replicas", "ordinals", "template", "updateStrategy", "revisionHistoryLimit", "persistentVolumeClaimRetentionPolicy",
		"minReadySeconds",
	}
}

// immutableStatefulSetMessage starts the API server's error for a change of any other field.
const immutableStatefulSetMessage = "updates to statefulset spec for fields other than"

// refuseRejectedObject refuses a plan with an object that the API server rejects, and quotes the server's reason. If immutable fields are
// the only reason, it lists their old and new values instead.
func refuseRejectedObject(ps *planState, b *planBuilder, s *targetCluster, o regions.ObjectState) {
	if refusal := claimTemplateRefusal(ps, s, o); refusal != nil {
		b.addRefusal(*refusal)
		return
	}
	if o.Rejected == "" && !ps.stage.IsInstalled() && o.Ref.IsBuiltinKind("StatefulSet") && s.pvcTemplatesDifferFor(o.Ref.Name) {
		o.Rejected = "spec: Forbidden: " + immutableStatefulSetMessage // its PVCs may have no PVs to expand yet
	}
	if o.Rejected == "" {
		return
	}
	if isTransientRejection(o.Rejected) {
		b.addRefusal(transientRefusal(s, o))
		return
	}
	refusal := Refusal{
		Code: "rejected", Cluster: s.name,
		Message: fmt.Sprintf("%s: the API server rejects %s: %s", s.name, o.Ref, o.Rejected),
		Hint:    rejectedObjectHint(s, o),
	}
	onlyImmutable := refusal.Hint == ""
	if RejectsImmutableField(o.Rejected) {
		if !onlyImmutable {
			refusal.Hint += "; for the immutable field: "
		}
		refusal.Hint += immutableFieldHint(s.spec, o.Ref) + ps.recreateStatefulSetHint(s, o.Ref)
	}
	if fields := changedImmutableFields(o); len(fields) > 0 && onlyImmutable {
		texts := lists.Map(fields, FieldChange.String)
		refusal.Message = fmt.Sprintf("%s: %s: %s immutable: %s", s.name, o.Ref, fieldsAreClause(fields), strings.Join(texts, "; "))
	}
	refusal.Hint = cmp.Or(refusal.Hint, "correct the object in the topology or in your manifests; nothing was changed")
	b.addRefusal(refusal)
}

// recreateStatefulSetHint explains how to recreate a StatefulSet to change an immutable field, if the state ConfigMap shows that no
// initialisation has started. That proves nothing for a user's own base, whose database may initialise itself or predate quorate, or for
// listed members, which vote as soon as they start.
func (ps *planState) recreateStatefulSetHint(s *targetCluster, ref regions.ObjectRef) string {
	run, replica := ps.recordedInitAttempt()
	if !ref.IsBuiltinKind("StatefulSet") || !s.state.Stored.Exists || !ps.stage.IsNew() || run+replica != "" ||
		ps.Topology.UsesMemberList() || ps.Topology.Spec.Base != "" {
		return ""
	}
	kubectl := fmt.Sprintf("kubectl --context %s -n %s delete ", ShellQuote(s.spec.Context), s.spec.Namespace)
	commands := []string{kubectl + "statefulset " + ref.Name}
	for _, p := range s.pools {
		if pvcs := p.pvcNamesFromOrdinal(0); p.name == ref.Name && len(pvcs) > 0 {
			commands = append(commands, kubectl+"pvc "+strings.Join(pvcs, " "))
		}
	}
	return ". No database exists yet, so you can instead delete the StatefulSet and its PVCs, and `quorate apply` recreates them: " +
		strings.Join(commands, "; ")
}

// rejectedObjectHint returns the next step for a rejected object. For a static Service IP it suggests the low end of the range, which
// Kubernetes does not allocate automatically (KEP-3070).
func rejectedObjectHint(s *targetCluster, o regions.ObjectState) string {
	if regions.RejectsPreStopSleep(s.state.ServerVersion) && o.Ref.IsBuiltinKind("Deployment") &&
		strings.HasPrefix(o.Ref.Name, "quorate-") && strings.Contains(o.Rejected, "lifecycle.preStop") {
		return "set `minKubernetesVersion: " + regions.OldestKubernetesVersion + "` under spec in the topology, or upgrade the cluster"
	}
	if !o.Ref.IsBuiltinKind("Service") || !strings.Contains(o.Rejected, "failed to allocate IP") {
		return texts.SafeLine(RejectionHint(o.Rejected))
	}
	return fmt.Sprintf("give %s a different static IP address (for the DNS server: dnsServers in the topology). Choose a free address "+
		"at the low end of the cluster's Service range, which Kubernetes does not allocate automatically. To list the addresses in use: "+
		"kubectl --context %s get services --all-namespaces", o.Ref, ShellQuote(s.spec.Context))
}

const immutableJobHint = "restore the previous pod template, because a Job's pod template is immutable. Alternatively, rename the Job; " +
	"the new " +
	"Job then runs and the old Job is deleted"

func fieldsAreClause(fields []FieldChange) string {
	if len(fields) == 1 {
		return "this field is"
	}
	return "these fields are"
}

// changedImmutableFields returns the changed fields that the API server's error names as immutable, if any.
func changedImmutableFields(o regions.ObjectState) []FieldChange {
	if o.Live == nil {
		return nil
	}
	immutable := slices.DeleteFunc(parseFieldErrors(o.Rejected), func(e fieldError) bool { return !e.isImmutable() })
	return slices.DeleteFunc(diffObjects(comparableLiveObject(o), o.After), func(f FieldChange) bool {
		return !slices.ContainsFunc(immutable, func(e fieldError) bool { return e.appliesToPath(f.Path) })
	})
}

func (e fieldError) appliesToPath(path string) bool {
	if strings.Contains(e.detail, immutableStatefulSetMessage) {
		top, _, _ := strings.Cut(strings.TrimPrefix(path, "spec."), ".")
		top, _, _ = strings.Cut(top, "[")
		return strings.HasPrefix(path, "spec.") && !slices.Contains(mutableStatefulSetFields(), top)
	}
	if strings.Contains(e.detail, "except resources.requests") && strings.HasPrefix(path, "spec.resources.requests") {
		return false // the size of a PVC
	}
	field := strings.TrimSuffix(e.field, "[0]")
	return isPathPrefixIgnoringItems(field, path) || isPathPrefixIgnoringItems(path, field) || field == "spec.clusterIPs" &&
		path == "spec.clusterIP"
}

func immutableFieldHint(c regions.Cluster, ref regions.ObjectRef) string {
	switch {
	case ref.IsBuiltinKind("StatefulSet"):
		return "restore the previous value. After installation, the only volume settings that you can change are the size and the " +
			"StorageClass"
	case ref.IsBuiltinKind("Job"):
		return immutableJobHint
	case mayHoldData(ref):
		return "restore the previous value"
	}
	return fmt.Sprintf("restore the previous value. If %s can be briefly unavailable, you can instead delete it, and `quorate apply` "+
		"recreates it: kubectl --context %s -n %s delete %s %s", ref, ShellQuote(c.Context), ref.Namespace, strings.ToLower(ref.Kind),
		ref.Name)
}

package planner

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// quorate cannot read an Application or a Kustomization. It infers the controller's configuration from the objects that it has applied.

const (
	lastAppliedAnnotation = "kubectl.kubernetes.io/last-applied-configuration"
	fluxKeyPrefix         = "kustomize.toolkit.fluxcd.io/"
)

const hintHandOverReplicas = "do not just exclude spec.replicas from the sync, because the count can then default to 1. Suspend " +
	"reconciliation, and run `quorate apply` with unchanged replica counts. Remove the StatefulSet's annotation " + lastAppliedAnnotation +
	". Only then exclude the field and resume (see `quorate explain guides/gitops#hand-over-specreplicas`)"

// warnAboutGitOpsSetup adds one note for each way in which a controller could delete or scale the database, with the affected objects.
func warnAboutGitOpsSetup(ps *planState, b *planBuilder) {
	var warnings []string
	affected := map[string][]string{}
	for _, s := range ps.clusters {
		for _, o := range s.objects {
			for _, warning := range gitOpsSetupWarnings(ps, s, o) {
				if affected[warning] == nil {
					warnings = append(warnings, warning)
				}
				affected[warning] = append(affected[warning], o.Ref.Kind+" "+s.name+"/"+o.Ref.Name)
			}
		}
	}
	for _, warning := range warnings {
		b.addNote(strings.Join(affected[warning], ", ") + ": " + warning)
	}
}

func gitOpsSetupWarnings(ps *planState, s *targetCluster, o regions.ObjectState) (out []string) {
	isStatefulSet := o.Ref.IsBuiltinKind("StatefulSet")
	if !isStatefulSet && !o.Ref.IsBuiltinKind("Namespace") {
		return nil
	}
	if annotation := missingDeletionProtection(o); annotation != "" {
		out = append(out, fmt.Sprintf("not protected from deletion by %s, which can cost the replicas and their PVCs. Set the annotation "+
			"`%s` (see `quorate explain guides/gitops#configure-the-controller`)", o.AppliedBy, annotation))
	}
	sts := FindStatefulSet(s.state, o.Ref.Name)
	if !isStatefulSet || sts == nil || o.AppliedBy == "" && !ps.ExpectsSync {
		return out
	}
	if ps.ExpectsSync && o.ClientSide != "" {
		out = append(out, "this plan may omit restarts, because only a server-side dry run shows the fields that a sync removes. Plan "+
			"without --read-only, with the permissions of `quorate rbac --mode plan`")
	}
	if !ps.ExpectsSync && !ps.GitOpsSuspended && changesUnownedPodSpec(o) {
		out = append(out, o.AppliedBy+" reverts this change of the pod template at its next sync, which can restart replicas without a "+
			"quorum check. Commit the overlays, and run `quorate apply --wait-for-sync` instead")
	}
	return append(out, replicaCountWarnings(sts, o)...)
}

// changesUnownedPodSpec reports whether an apply replaces a synced value without a conflict. After a run under --gitops-suspended, the
// controller finds nothing to apply, and so does not own the changed fields.
func changesUnownedPodSpec(o regions.ObjectState) bool {
	return len(o.Conflicts) == 0 && slices.ContainsFunc(diffObjects(comparableLiveObject(o), o.After), func(f FieldChange) bool {
		return f.Before != nil && isPathPrefix("spec.template.spec", f.Path)
	})
}

// missingDeletionProtection returns the annotation that would keep the object's controller from deleting it, or "". The overlays have
// the first two, so only a value that overrides them is reported.
func missingDeletionProtection(o regions.ObjectState) string {
	isSet := func(key string) bool { return liveMetadata(o, "annotations", key) != "" }
	isKept := func(action string) bool {
		return hasSyncOption(o, action+"=false") || hasSyncOption(o, action+"=confirm")
	}
	switch {
	case o.AppliedBy == "Argo CD" && isSet(regions.ArgoCDSyncOptions) && !(isKept("Delete") && isKept("Prune")):
		return regions.ArgoCDSyncOptions + ": " + regions.DeletionProtection()[regions.ArgoCDSyncOptions]
	case isAppliedByKustomization(o) && isSet(regions.FluxPrune) && !hasFluxOption(o, "prune", "disabled"):
		return regions.FluxPrune + ": " + regions.DeletionProtection()[regions.FluxPrune]
	case isAppliedByHelmRelease(o) && liveMetadata(o, "annotations", "helm.sh/resource-policy") != "keep":
		return "helm.sh/resource-policy: keep"
	}
	return ""
}

// replicaCountWarnings lists the ways in which a sync could remove spec.replicas, which then defaults to 1.
func replicaCountWarnings(sts *regions.StatefulSetState, o regions.ObjectState) (out []string) {
	switch {
	case syncsReplicas(sts, o), o.AppliedBy == "" && hasLastAppliedReplicas(o):
		out = append(out, "a sync can change spec.replicas without changing the database's membership; "+hintHandOverReplicas)
	case !slices.Contains(sts.ReplicasManagers, RolloutManager):
		out = append(out, "field manager "+RolloutManager+" does not own spec.replicas, so a sync could reset it to 1. Run `quorate "+
			"apply` before the next sync")
	}
	if isAppliedByKustomization(o) && !hasFluxOption(o, "ssa", "Merge") {
		out = append(out, "Flux resets spec.replicas to 1 if you change it with `kubectl patch`, `edit` or `apply`. Add the annotation `"+
			fluxKeyPrefix+"ssa: Merge` (see `quorate explain guides/gitops#configure-the-controller`)")
	}
	if hasSyncOption(o, "Replace=true") || hasFluxOption(o, "force", "enabled") {
		out = append(out, "a sync can replace the StatefulSet, which resets its replica count and partition. Remove the sync option "+
			"Replace=true, or the annotation "+fluxKeyPrefix+"force")
	}
	return out
}

// syncsReplicas reports whether the controller applies spec.replicas. Argo CD's client-side apply does not own a field until it has
// changed its value, so only the annotation shows that.
func syncsReplicas(sts *regions.StatefulSetState, o regions.ObjectState) bool {
	return slices.ContainsFunc(sts.ReplicasManagers, isGitOpsManager) || o.AppliedBy == "Argo CD" && hasLastAppliedReplicas(o)
}

// hasLastAppliedReplicas reports whether a client-side apply without spec.replicas would delete that field, regardless of its owners.
func hasLastAppliedReplicas(o regions.ObjectState) bool {
	var applied struct{ Spec struct{ Replicas *int } }
	return json.Unmarshal([]byte(liveMetadata(o, "annotations", lastAppliedAnnotation)), &applied) == nil && applied.Spec.Replicas != nil
}

func isAppliedByHelmRelease(o regions.ObjectState) bool {
	return liveMetadata(o, "labels", "helm.toolkit.fluxcd.io/name") != "" && liveMetadata(o, "labels", fluxKeyPrefix+"name") == ""
}

func isAppliedByKustomization(o regions.ObjectState) bool {
	return o.AppliedBy == "Flux" && !isAppliedByHelmRelease(o)
}

func hasSyncOption(o regions.ObjectState, option string) bool {
	options := strings.Split(liveMetadata(o, "annotations", regions.ArgoCDSyncOptions), ",")
	return slices.Contains(lists.Map(options, strings.TrimSpace), option)
}

// hasFluxOption accepts a label too, and ignores case, as Flux does.
func hasFluxOption(o regions.ObjectState, name, value string) bool {
	key := fluxKeyPrefix + name
	return strings.EqualFold(cmp.Or(liveMetadata(o, "annotations", key), liveMetadata(o, "labels", key)), value)
}

// liveMetadata returns one of the live object's "labels" or "annotations", or "".
func liveMetadata(o regions.ObjectState, field, key string) string {
	metadata, _ := o.Live["metadata"].(map[string]any)
	values, _ := metadata[field].(map[string]any)
	value, _ := values[key].(string)
	return value
}

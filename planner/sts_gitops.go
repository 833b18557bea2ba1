package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// Argo CD and Flux recreate a deleted StatefulSet from Git. Their manifest has no partition and, in the documented setup, no replica
// count, so the StatefulSet comes back with one replica and its controller terminates the other pods at once.

const codeGitOpsNotSuspended = "gitops-not-suspended"

// gitOpsController returns the controller that reconciles a pool's StatefulSet: "Argo CD", "Flux" or empty. A StatefulSet that quorate
// has recreated lacks the controller's marks until the next sync, so those of its governing Service count too.
func (p *pool) gitOpsController() string {
	if sts := FindStatefulSet(p.cluster.state, p.name); sts != nil && sts.AppliedBy != "" {
		return sts.AppliedBy
	}
	service := fieldText(p.cluster.desiredStatefulSet(p.name), "spec.serviceName")
	for _, o := range p.cluster.objects {
		if o.Ref.IsBuiltinKind("Service") && o.Ref.Name == service {
			return o.AppliedBy
		}
	}
	return ""
}

// checkGitOps is called for every step that may delete a StatefulSet in order to recreate it, and reports whether the step stays in the
// plan. Without --gitops-suspended it warns, or refuses under scale-in protection. A plan that restores a missing StatefulSet or an
// evacuated region is never refused for this: the step is deferred instead.
func checkGitOps(ps *planState, b *planBuilder, p *pool, step Step) bool {
	controller := p.gitOpsController()
	if controller == "" {
		return true
	}
	defer b.attributeTo(checkGitOpsSuspended)()
	name := p.cluster.name + "/" + p.name
	danger := fmt.Sprintf("%s manages StatefulSet %s, which this plan deletes and recreates. If %[1]s recreates it first, replicas are "+
		"terminated without a quorum check", controller, name)
	switch {
	case ps.GitOpsSuspended:
		addNoteOnce(b, fmt.Sprintf("resume %s for StatefulSet %s only after this run is complete and the new overlay is committed",
			controller, name))
	case !ps.isScaleInProtected():
		addNoteOnce(b, danger+"; "+suspendGitOpsHint(controller))
	case len(ps.Returns) > 0 || slices.ContainsFunc(ps.everyPool(), isStatefulSetMissing):
		b.deferStepUntil(step, controller+" manages this StatefulSet. If it reconciles while quorate recreates the StatefulSet, replicas "+
			"could be terminated",
			"you have suspended GitOps reconciliation (then run `quorate apply --gitops-suspended`)")
		return false
	case !slices.ContainsFunc(b.plan.Refusals, func(r Refusal) bool { return r.Message == danger }):
		b.addRefusal(Refusal{
			Code: codeGitOpsNotSuspended, Cluster: p.cluster.name, Message: danger,
			Hint: suspendGitOpsHint(controller) + ". Then run `quorate apply --gitops-suspended`",
		})
	}
	return true
}

const hintDetachGitOps = "follow the steps of `quorate explain guides/gitops#detach-the-controller`, because simply deleting the " +
	"Application or Kustomization can delete the PVCs"

// checkGitOpsBeforeDeletion refuses or warns if a controller would recreate the StatefulSets that a command deletes permanently.
func checkGitOpsBeforeDeletion(ps *planState, b *planBuilder, s *targetCluster, command string, refuses bool) {
	at := slices.IndexFunc(s.state.StatefulSets, func(sts regions.StatefulSetState) bool { return sts.AppliedBy != "" })
	if at < 0 {
		return
	}
	defer b.attributeTo(checkGitOpsSuspended)()
	sts := s.state.StatefulSets[at]
	danger := fmt.Sprintf("%s manages StatefulSet %s/%s, which this plan deletes. The next sync would recreate it and start a replica",
		sts.AppliedBy, s.name, sts.Name)
	switch {
	case ps.GitOpsSuspended:
		b.addNote(fmt.Sprintf("do not resume %s in %s after this run, because it would recreate the StatefulSets", sts.AppliedBy, s.name))
	case refuses:
		b.addRefusal(Refusal{
			Code: codeGitOpsNotSuspended, Cluster: s.name, Message: danger,
			Hint: hintDetachGitOps + ". Then run `quorate " + command + "` with --gitops-suspended",
		})
	default:
		b.addNote(danger + ". First " + hintDetachGitOps)
	}
}

// checkGitOpsBeforeClusterRemoval only warns in a rollback or a region restore, which have no --gitops-suspended. A plan that expects a
// sync has its own refusal.
func checkGitOpsBeforeClusterRemoval(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		if s.beingRemoved && !ps.ExpectsSync {
			checkGitOpsBeforeDeletion(ps, b, s, "apply", ps.isScaleInProtected() && !ps.IsRollback && len(ps.Returns) == 0)
		}
	}
}

// isStatefulSetMissing reports whether a pool has database members but no StatefulSet, as after a run that was killed.
func isStatefulSetMissing(p *pool) bool {
	return !p.cluster.isUnavailable() && p.members > 0 && FindStatefulSet(p.cluster.state, p.name) == nil
}

func suspendGitOpsHint(controller string) string {
	if controller == "Flux" {
		return "suspend reconciliation with `flux suspend kustomization NAME` before you commit the new volume size. Never set `force: " +
			"true` in the Flux Kustomization"
	}
	return "suspend reconciliation first with `argocd app set NAME --sync-policy manual`. If an ApplicationSet owns the Application, " +
		"also add /spec/syncPolicy to the ApplicationSet's ignoreApplicationDifferences"
}

func addNoteOnce(b *planBuilder, text string) {
	if !slices.Contains(b.plan.Notes, text) {
		b.addNote(text)
	}
}

// refuseReconciledRepair refuses OnDelete under GitOps: a sync restores RollingUpdate without a partition, which restarts every pod.
func refuseReconciledRepair(ps *planState, b *planBuilder, p *pool, s Step) {
	switch controller, name := p.gitOpsController(), p.cluster.name+"/"+p.name; {
	case controller == "":
	case ps.GitOpsSuspended:
		addNoteOnce(b, fmt.Sprintf("resume %s for StatefulSet %s only after an apply has finished without deferred steps, and the "+
			"new overlay is committed", controller, name))
	default:
		b.addRefusal(Refusal{
			Code: codeGitOpsNotSuspended, Cluster: p.cluster.name, Step: s.ID,
			Message: fmt.Sprintf("%s is sick, and updating it before the higher ordinals needs updateStrategy OnDelete. %s manages "+
				"StatefulSet %s, and a sync would then restart its pods without a quorum check", s.Disrupts[0], controller, name),
			Hint: "if the replica recovers by itself, re-run the command then. Otherwise, " + hintSuspendGitOps,
		})
	}
}

// refuseReconciledStatefulSets applies checkGitOps to the finished plan. An operation calls that itself in order to defer a step.
func refuseReconciledStatefulSets(ps *planState, b *planBuilder, steps []Step) {
	for _, s := range steps {
		if p := ps.findPool(regions.ReplicaID{Cluster: s.Cluster, Pool: s.Payload.Pool}); p != nil && s.Payload.OutOfOrder {
			refuseReconciledRepair(ps, b, p, s)
		} else if p != nil && !checkGitOps(ps, b, p, s) {
			last := len(b.plan.Held) - 1
			b.holdBack(s, b.plan.Held[last])
			b.plan.Held = b.plan.Held[:last]
		}
	}
}

package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

const codeWriteDenied = "write-denied"

// refuseFailedPrechecks refuses a destructive plan that admission or a ResourceQuota would stop halfway (Input.Prechecks).
func refuseFailedPrechecks(ps *planState, b *planBuilder) {
	if len(ps.Prechecks) == 0 || len(b.plan.Refusals) > 0 || !b.plan.HasStep(Traits.isDestructive) {
		return
	}
	for _, s := range ps.clusters {
		result := ps.Prechecks[s.name]
		if result.Problem != "" {
			b.addRefusal(Refusal{
				Code: "precheck-failed", Cluster: s.name, Hint: "re-run the command",
				Message: s.name + ": the server-side dry run of this plan's changes could not be completed: " +
					texts.SafeLine(result.Problem),
			})
			continue
		}
		writes := ps.plannedWrites(b.plan, s)
		ps.refusePlannedWrites(b, s, writes)
		noteUncheckedWrites(b, s, result, writes)
	}
}

// refusePlannedWrites refuses the writes that admission denies in a cluster, and those that exceed a quota.
func (ps *planState) refusePlannedWrites(b *planBuilder, s *targetCluster, writes []regions.PlannedWrite) {
	result := ps.Prechecks[s.name]
	refuse := func(code, message, hint string) {
		b.addRefusal(Refusal{Code: code, Cluster: s.name, Message: s.name + ": " + message, Hint: hint})
	}
	if denial := firstDenial(result, writes); denial != "" {
		hint := "change the admission policy or webhook to allow this write, then re-run the command"
		if firstDenial(result, slices.DeleteFunc(slices.Clone(writes), isControllerWrite)) == "" {
			hint += ". If the policy denies only your user and allows the StatefulSet controller, re-run with --skip-controller-checks"
		}
		refuse(codeWriteDenied, denial, hint)
	}
	if exceeded := quotaBlockingRecreation(result.Quotas, s.state, writes); exceeded != "" {
		refuse("no-room", exceeded, "raise the quota, then re-run the command")
	} else if exceeded := quotaProblem(result, writes, ps.plannedStorageChanges(b.plan, s)); exceeded != "" {
		refuse("no-room", exceeded+" (retained PVCs count too)",
			"raise the quota, or delete unneeded retained PVCs (`quorate volumes` lists them); then re-run the command")
	}
}

// isControllerWrite reports whether the StatefulSet controller sends the write, not quorate.
func isControllerWrite(write regions.PlannedWrite) bool {
	return write.Action == regions.WriteReplacementPod || write.Action == regions.WriteCreate &&
		write.Object.IsBuiltinKind("PersistentVolumeClaim")
}

// firstDenial describes the first write that admission denies; empty: none. A run can do without the retained PVC.
func firstDenial(result regions.Precheck, writes []regions.PlannedWrite) string {
	for _, write := range writes {
		if message := result.Denied[write.WriteKey]; message != "" && write.Action != regions.WriteRetainedPVC {
			return describeDenial(write, message)
		}
	}
	return ""
}

func describeDenial(write regions.PlannedWrite, message string) string {
	return fmt.Sprintf("the API server denies %s %s %s: %s", write.Action, texts.SafeValue(write.Object.Kind),
		texts.SafeValue(write.Object.Name), texts.SafeLine(message))
}

// quotaProblem describes a ResourceQuota that the changes exceed; empty: none. If quotas may not be listed, the dry runs stand in for
// them, provided that the number of PVCs rises: otherwise they count a PVC that is deleted first.
func quotaProblem(result regions.Precheck, writes []regions.PlannedWrite, changes []storageChange) string {
	if !result.QuotasHidden {
		return exceededQuota(result.Quotas, changes)
	}
	var added int64
	for _, change := range changes {
		added += change.count
	}
	for _, write := range writes {
		if message := result.OverQuota[write.WriteKey]; message != "" && added > 0 && write.Object.IsBuiltinKind("PersistentVolumeClaim") {
			return describeDenial(write, message)
		}
	}
	return ""
}

func noteUncheckedWrites(b *planBuilder, s *targetCluster, result regions.Precheck, writes []regions.PlannedWrite) {
	for _, write := range writes {
		if message := result.Denied[write.WriteKey]; message != "" && write.Action == regions.WriteRetainedPVC {
			b.addNote(fmt.Sprintf("%s: %s. PV %s will be retained without a PVC; `quorate volumes` lists it", s.name,
				describeDenial(write, message), texts.SafeValue(write.Volume)))
		}
	}
	if at := slices.IndexFunc(writes, func(w regions.PlannedWrite) bool { return result.Unchecked[w.WriteKey] != "" }); at >= 0 {
		b.addNote(fmt.Sprintf("%s: the request \"%s %s\" could not be tested with a dry run, so the API server may still deny it during "+
			"the run: %s", s.name, writes[at].Action, writes[at].Object, texts.SafeLine(result.Unchecked[writes[at].WriteKey])))
	}
}

// retentionRefusal returns the refusal for a scale-down whose PVs cannot be moved to retained PVCs in a cluster; nil if they can.
func (ps *planState) retentionRefusal(s *targetCluster) *Refusal {
	var ids []regions.ReplicaID
	var pvcs []regions.PVCState
	for _, p := range s.pools {
		for _, ordinal := range p.removals {
			ids, pvcs = append(ids, p.replicaID(ordinal)), append(pvcs, replicaPVCs(s.state, p.replicaID(ordinal))...)
		}
	}
	if slices.Contains(ps.VolumesDenied, s.name) {
		return new(pvPermissionRefusal(s.name, ids))
	}
	pvcs = slices.DeleteFunc(pvcs, func(c regions.PVCState) bool { return c.Terminating }) // too late to keep their names
	result, writes := ps.Prechecks[s.name], pvRetentionWrites(s, pvcs)
	denial, exceeded := firstDenial(result, writes), exceededQuota(result.Quotas, retentionStorageChanges(pvcs))
	refusal := &Refusal{
		Cluster: s.name,
		Message: fmt.Sprintf("%s: the volumes of %s cannot be retained: %s", s.name, joinIDs(ids), cmp.Or(denial, exceeded)),
	}
	switch {
	case denial != "":
		refusal.Code, refusal.Hint = codeWriteDenied, "change the admission policy or webhook to allow this write"
	case exceeded != "":
		refusal.Code, refusal.Hint = "no-room", "raise the quota"
	default:
		return nil
	}
	return refusal
}

func writeDryRunEvidence(_ *planState, _ *Plan, s Step) []evidence.Kind {
	return onlyIf(s.Traits().isDestructive(), evidence.WriteDryRuns)
}

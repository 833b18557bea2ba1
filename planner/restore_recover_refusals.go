package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

const (
	codeQuorumUnknown = "quorum-unknown"
	codeOtherDatabase = "other-database"
	hintChooseSide    = "check both sides with `quorate status`. To choose which side continues, run `quorate recover --keep CLUSTER,…`"
)

// refuseRecoveryWithQuorum refuses to begin a rebuild while either side has a quorum, may have one, or may fail over by itself. planRecover
// calls the same functions earlier, because they also decide which steps it adds.
func refuseRecoveryWithQuorum(ps *planState, b *planBuilder, _ []Step) {
	r := &recoveryPlanner{RecoveryRequest: RecoveryRequest{ChoosesSide: b.plan.Recovery.ChoosesSide}, lost: ps.lostClusters}
	if b.running == nil {
		return
	}
	if r.refuseServingLostClusters(ps, b); len(b.plan.Refusals) == 0 {
		r.refuseRebuildWithQuorum(ps, b)
	}
	request, _ := b.plan.Request.(RecoveryRequest)
	if len(b.plan.Refusals) == 0 && ps.Evidence[evidence.Survivors].Status != evidence.NotQueried {
		refusePossibleFailover(ps, request.readableSurvivors(ps), b)
	}
}

func lostClustersEvidence(ps *planState, _ *Plan, _ Step) []evidence.Kind {
	return append(onlyIf(ps.promotesSurvivor(), evidence.Survivors), evidence.Reports)
}

// refuseServingLostClusters refuses if a replica of a lost cluster has a quorum, unless the user has chosen between two databases.
func (r *recoveryPlanner) refuseServingLostClusters(ps *planState, b *planBuilder) {
	defer b.attributeTo(checkLostClusters)()
	survivors := lists.Filter(ps.survivorReports(), func(s regions.ReplicaReport) bool { return s.HasQuorum() && !s.Learner })
	for _, report := range ps.Reports {
		if !report.HasQuorum() || ps.findCluster(report.Replica.Cluster) != nil {
			continue
		}
		refusal := Refusal{Code: codeHasQuorum, Cluster: report.Replica.Cluster}
		switch {
		case slices.ContainsFunc(survivors, func(s regions.ReplicaReport) bool { return mayBeSameGroup(s, report) }):
			refusal.Message = fmt.Sprintf("%s is a working member of the same database as the remaining clusters, which has a quorum",
				report.Replica)
			refusal.Hint = "to remove cluster " + report.Replica.Cluster + ", delete it from the topology and run `quorate apply`"
		case !r.ChoosesSide:
			refusal.Message = fmt.Sprintf("%s has a quorum, so its cluster is not lost, and it may be accepting writes", report.Replica)
			refusal.Hint = servingLostClusterHint(ps.survivorReports(), report)
		case report.HasQuorumRead:
			b.plan.Recovery.Serving = cmp.Or(b.plan.Recovery.Serving, report.Replica)
			continue
		default:
			continue
		}
		b.addRefusal(refusal)
		return
	}
	if !r.ChoosesSide {
		r.refuseReadyLostReplicas(ps, b)
	}
}

// servingLostClusterHint does not offer --keep to a cut-off minority, because that would stop the only side that works.
func servingLostClusterHint(survivors []regions.ReplicaReport, serving regions.ReplicaReport) string {
	if slices.ContainsFunc(survivors, func(s regions.ReplicaReport) bool { return s.HasQuorum() || !mayBeSameGroup(s, serving) }) {
		return hintChooseSide
	}
	return "the remaining replicas may only be down or cut off from that quorum. Run `quorate status` to find the cause, and check that " +
		"--lost names the right regions"
}

// mayBeSameGroup reports whether nothing shows that two replicas are in different Raft groups. Two sides of a split brain can have the
// same database ID, but then one of them has dropped the other from its member list.
func mayBeSameGroup(a, b regions.ReplicaReport) bool {
	mayList := func(members regions.DatabaseMembers, id regions.ReplicaID) bool {
		return members == nil || slices.ContainsFunc(members, func(m regions.DatabaseMember) bool { return m.Replica == id && !m.Removed })
	}
	return (a.DatabaseID == b.DatabaseID || a.DatabaseID == "" || b.DatabaseID == "") &&
		mayList(a.Members, b.Replica) && mayList(b.Members, a.Replica)
}

// refuseReadyLostReplicas refuses if a lost cluster has a ready replica that could not be queried, because that side may have the quorum.
func (r *recoveryPlanner) refuseReadyLostReplicas(ps *planState, b *planBuilder) {
	for _, l := range r.lost {
		for _, pod := range l.State.MemberPods() {
			at := slices.IndexFunc(ps.Reports, func(report regions.ReplicaReport) bool { return report.Replica == pod.ID })
			switch {
			case !pod.IsUp() || quorum.IsOnFailedNode(l.State, pod):
			case !dboutput.SupportsQuorumQuery(ps.Profile.Hooks):
				b.addRefusal(Refusal{
					Code: codeHasQuorum, Cluster: l.Name, Hint: hintChooseSide,
					Message: fmt.Sprintf("%s is ready, so its cluster is not lost, and it may be accepting writes", pod.ID),
				})
				return
			case at >= 0 && ps.Reports[at].Unqueried:
				b.addRefusal(unqueriedReplicaRefusal(ps.Reports[at]))
				return
			}
		}
	}
}

func unqueriedReplicaRefusal(report regions.ReplicaReport) Refusal {
	return quorumUnknownRefusal(report.Replica,
		fmt.Sprintf("cannot check whether %s has a quorum: %s", report.Replica, texts.SafeLine(report.Problem)))
}

func quorumUnknownRefusal(id regions.ReplicaID, message string) Refusal {
	return Refusal{
		Code: codeQuorumUnknown, Cluster: id.Cluster, Message: message,
		Hint: "make sure that `kubectl exec` works for this pod, then re-run the command",
	}
}

// refuseRebuildWithQuorum refuses if a survivor has a quorum, even one that serves no reads, or if that cannot be checked.
func (r *recoveryPlanner) refuseRebuildWithQuorum(ps *planState, b *planBuilder) {
	defer b.attributeTo(checkLostClusters)()
	for _, report := range ps.survivorReports() {
		switch {
		case report.HasQuorum():
			b.addRefusal(Refusal{
				Code: codeHasQuorum, Cluster: report.Replica.Cluster,
				Message: fmt.Sprintf("%s has a quorum, so the database must not be rebuilt", report.Replica),
				Hint:    r.hintAfterQuorumFound(ps.findCluster(report.Replica.Cluster).state.Stored.Restore),
			})
			return
		case report.Unqueried && ps.isReady(report.Replica):
			b.addRefusal(unqueriedReplicaRefusal(report))
			return
		}
	}
}

func (r *recoveryPlanner) hintAfterQuorumFound(record *regions.RestoreRecord) string {
	switch {
	case !record.IsUnfinished():
		return "run `quorate status` to find out why the database does not serve. If the quorum was lost only seconds ago, re-run the " +
			"command"
	case record.Phase == regions.RestoreStarting:
		return "an earlier run has already rebuilt the database. To finish that run, re-run its command with the same arguments and " +
			"replica counts"
	}
	return "cancel the unfinished recovery with `" + undoRestore + "`. Pass the clusters that are still unreachable to --lost"
}

// refuseRebuildWithoutSource refuses if no volume can qualify. The run would find that out only after it has stopped the survivors, and a
// stopped survivor cannot be backed up.
func (r *recoveryPlanner) refuseRebuildWithoutSource(ps *planState, b *planBuilder) {
	restoreInstead := "run `quorate backup restore FILE` with the same --lost"
	viaBackup := "save the data of a running replica with `quorate backup create FILE`, then " + restoreInstead
	if ps.promotesSurvivor() {
		restoreInstead, viaBackup = hintRestoreArchive, hintRestoreArchive
	}
	refuse := func(code, message, hint string) { b.addRefusal(Refusal{Code: code, Message: message, Hint: hint}) }
	for _, id := range r.SkipVolumes {
		if ps.findPool(id) == nil {
			refuse(codeCannotRestore, "--skip-volume "+id.String()+": no such replica in the remaining clusters",
				"specify a surviving replica as CLUSTER/POD")
		}
	}
	var sources []regions.ReplicaID
	for _, s := range ps.clusterStates {
		for _, v := range PreviousVolumes(s, time.Time{}) {
			sources = append(sources, v.Replica)
		}
	}
	sources = lists.Difference(sources, r.SkipVolumes)
	recorded, err := PreviousDatabaseID(ps.clusterStates)
	for _, report := range ps.survivorReports() {
		// In an unfinished recovery, a running replica may have a restored volume instead of the one that is read.
		isRestoring := ps.findCluster(report.Replica.Cluster).state.Stored.Restore.IsUnfinished()
		if recorded != "" && report.DatabaseID != "" && report.DatabaseID != recorded && !isRestoring {
			if sources = lists.Difference(sources, []regions.ReplicaID{report.Replica}); len(sources) == 0 {
				refuse(codeOtherDatabase, "no surviving replica has the recorded database ID "+texts.SafeValue(recorded), viaBackup)
				return
			}
		}
	}
	switch {
	case len(sources) == 0:
		refuse(codeCannotRestore, "no remaining cluster has a volume from which to rebuild the database", restoreInstead)
	case err != nil || recorded == "":
		refuse(codeOtherDatabase, "the remaining clusters have no agreed database ID, so their volumes cannot be identified", viaBackup)
	}
}

// PreviousDatabaseID returns the ID that a majority of the clusters had recorded before any unfinished restore.
func PreviousDatabaseID(states []regions.ClusterState) (string, error) {
	states = slices.Clone(states)
	for i, state := range states {
		if record := state.Stored.Restore; record.IsUnfinished() {
			states[i].Stored.Database.ClusterID = record.PreviousID
		}
	}
	return regions.RecordedDatabaseID(states)
}

// refuseNeedlessRemoval refuses to remove members from a serving database if that is the job of a normal apply, which checks the survival
// goal, or if those members are evidently running. An unreachable API server does not stop its replicas.
func (r *recoveryPlanner) refuseNeedlessRemoval(ps *planState, b *planBuilder, members regions.DatabaseMembers) {
	isRemaining := func(cluster string) bool { return ps.findCluster(cluster) != nil }
	voters := lists.Filter(members, func(m regions.DatabaseMember) bool { return !m.Removed && !m.Learner })
	lost := MembersToForceRemove(voters, r.Lost)
	switch {
	case !r.ChoosesSide && regions.ObservedLockQuorum(r.fullTopology, ps.clusterStates).HasMajority(isRemaining):
		regionNames := lists.SortedUnique(lists.Map(r.lost, func(l lostCluster) string { return l.Region }))
		b.addRefusal(Refusal{
			Code: codeHasQuorum, Message: "the remaining clusters have a quorum, so the database does not need to be recovered",
			Hint: "delete " + joinWithAnd(r.Lost) + " from the topology, and add any replacement region in the same edit. Then run " +
				"`quorate apply --exclude-region " + strings.Join(regionNames, " --exclude-region ") + "`",
		})
	case ps.Topology.UsesMemberList() && 2*len(lost) >= len(voters),
		ps.Profile.Members.List.Live != "" && slices.ContainsFunc(lost, func(m regions.DatabaseMember) bool { return m.Live }):
		b.addRefusal(Refusal{
			Code: codeHasQuorum, Message: "the database has a quorum that includes running members in " + joinWithAnd(r.Lost),
			Hint: "the database does not need to be recovered, so restore access to those clusters. If their control planes are " +
				"permanently lost, remove their members with the database's own tools, then re-run the command",
		})
	}
}

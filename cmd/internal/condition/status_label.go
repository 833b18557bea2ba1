package condition

// Labels that several states share.
const (
	labelCritical  = "Critical"
	labelDegraded  = "Degraded"
	labelWarning   = "Warning"
	labelOutOfSync = "OutOfSync"
	labelScaling   = "Scaling"
)

// StatusLabel returns the word that starts a status summary. Unlike the code, it is meant for humans and may change.
func StatusLabel(code Code, severity Severity) string {
	if code == CertificateProblem && severity == SeverityCritical {
		return labelCritical
	}
	return map[Code]string{
		WrongCluster: "Misconfigured", Unknown: "Unknown", NotInstalled: "NotInstalled", Corrupt: "Corrupt", NoQuorum: "Unavailable",
		PendingDataLoss: labelCritical, NoSpace: "ReadOnly", SurvivalGoalNotMet: labelDegraded, ClustersUnreachable: labelDegraded,
		CertificateProblem: labelWarning,
		NeedsReplacement:   labelDegraded, RunIncomplete: "Incomplete", MemberListInvalid: labelCritical, ReplicasDown: labelDegraded,
		RegionEvacuated: "Evacuated",
		NeedsAttention:  labelWarning, VolumesOutOfSync: labelOutOfSync, HighDiskUsage: labelWarning, UpgradeUnfinalized: "Unfinalized",
		Paused:           "Paused",
		ReplicasOutdated: labelOutOfSync, ChecksSkipped: "Ready", Healthy: "Healthy",

		Code(Installing): "Installing", Code(Updating): "Updating", Code(ScalingUp): labelScaling, Code(ScalingDown): labelScaling,
		Code(Replacing): "Replacing", Code(ChangingVolumes): "Resizing", Code(Restarting): "Restarting",
		Code(RenewingCertificates): "Renewing",
		Code(Evacuating):           "Evacuating", Code(RestoringRegion): "Restoring", Code(RunningDrill): "Drilling",
		Code(Uninstalling): "Uninstalling",
		SplitBrain:         "SplitBrain", QuorumUnknown: "Unknown", QuorumRepaired: labelDegraded, DatabaseIDChanged: labelCritical,
		RestoreUnfinished: "Incomplete", ClusterFenced: "Fenced", Code(RestoringData): "Restoring",
		TombstoneReachable: labelWarning, TombstoneListed: labelOutOfSync,
		Code(Applying): "Applying", NotWritable: "Unavailable",
	}[code]
}

package condition

// Labels that several states share.
const (
	critical  = "Critical"
	degraded  = "Degraded"
	warning   = "Warning"
	outOfSync = "OutOfSync"
	scaling   = "Scaling"
)

// Word returns the word that starts a status summary. Unlike the code, it is meant for humans and may change.
func Word(code Code, tone Tone) string {
	if code == Certificates && tone == Bad {
		return critical
	}
	return map[Code]string{
		WrongCluster: "Misconfigured", Unknown: "Unknown", NotInstalled: "NotInstalled", Corrupt: "Corrupt", NoQuorum: "Unavailable",
		DataGoes: critical, NoSpace: "ReadOnly", Exposed: degraded, SilentOnes: degraded, Certificates: warning,
		ToReplace: degraded, Unfinished: "Incomplete", MemberList: critical, ReplicasDown: degraded, EvacuatedOne: "Evacuated",
		Attention: warning, OtherVolumes: outOfSync, Filling: warning, UpgradeOpen: "Unfinalized", Paused: "Paused",
		Outdated: outOfSync, Unseen: "Ready", Well: "Healthy",

		Code(Installing): "Installing", Code(Updating): "Updating", Code(Adding): scaling, Code(Shrinking): scaling,
		Code(Replacing): "Replacing", Code(Resizing): "Resizing", Code(Restarting): "Restarting", Code(Renewing): "Renewing",
		Code(Evacuating): "Evacuating", Code(Restoring): "Restoring", Code(Drilling): "Drilling", Code(Removing): "Uninstalling",
		Code(Changing): "Applying",
	}[code]
}

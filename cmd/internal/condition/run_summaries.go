package condition

import (
	"cmp"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/texts"
)

// operationNouns names each operation. {about} is a placeholder for its target.
func operationNouns() map[Operation]string {
	return map[Operation]string{
		Installing:           "installation",
		Updating:             "rolling update",
		ScalingUp:            "scale-up",
		ScalingDown:          "scale-down",
		Replacing:            "replacement{about}",
		ChangingVolumes:      "volume change",
		Restarting:           "restart{about}",
		RenewingCertificates: "certificate renewal",
		Evacuating:           "evacuation{about}",
		RestoringRegion:      "restoration{about}",
		RestoringData:        "restore or recovery of the database",
		RunningDrill:         "drill{about}",
		Uninstalling:         "removal of the deployment",
		Applying:             "run",
	}
}

func (r RunProgress) formatTitle() string {
	about := ""
	switch {
	case r.Target == "":
	case r.Operation == RunningDrill:
		about = ` "` + texts.SafeValue(r.Target) + `"`
	default:
		about = " of " + texts.SafeValue(r.Target)
	}
	return strings.Replace(cmp.Or(operationNouns()[r.Operation], operationNouns()[Applying]), "{about}", about, 1)
}

// formatProgress returns the number of finished replicas after prefix, or "" if progress cannot be observed.
func (r RunProgress) formatProgress(prefix string) string {
	if r.Total == 0 {
		return ""
	}
	return prefix + fmt.Sprintf("%d/%d replicas done", r.Done, r.Total)
}

func describeActiveRun(f Facts) (summary, next string) {
	r := *f.ActiveRun
	text := r.formatTitle() + " in progress"
	if r.StartedBy != "" {
		text += " (started by " + texts.SafeValue(r.StartedBy) + ")"
	}
	text += r.formatProgress("; ")
	if r.MembershipProgress != "" {
		text += "; " + r.MembershipProgress
	}
	if f.Paused != "" {
		return text + "; the run is waiting because " + f.Paused, "run `quorate resume` to continue"
	}
	if remaining, known := r.estimateRemaining(f.Now); known {
		text += ", " + formatApproxDuration(remaining) + " left"
	}
	return text, ""
}

func describeIncompleteRun(f Facts) (summary, next string) {
	r := *f.IncompleteRun
	text := "the " + r.formatTitle() + " " + r.Outcome
	if !r.StoppedAt.IsZero() {
		text += " at " + FormatTime(r.StoppedAt, f.Now)
	}
	if r.MembershipProgress != "" {
		text += "; " + r.MembershipProgress
	}
	if text += r.formatProgress("; "); len(f.Down) > 0 {
		text += "; " + f.formatDownReplicas()
	}
	if f.hasIncompleteVolumeChange() { // a rollback would not change the volumes
		return text + "; " + f.Volumes.Summary, f.Volumes.Next
	}
	if f.CanRollBack {
		return text, f.recoveryHint()
	}
	if r.StaleLockRunID != "" {
		return text, r.resumeHint() + ". If that command reports no changes, release the lock with `quorate unlock " +
			r.StaleLockRunID + "`"
	}
	return text, r.resumeHint()
}

func (r *RunProgress) resumeHint() string {
	if r == nil || r.ResumeCommand == "" {
		return "run `quorate apply` to resume"
	}
	if r.Operation == RunningDrill { // a drill cannot be resumed
		return "run `" + r.ResumeCommand + "` to remove any remaining injected failure, then `quorate apply` to complete the health check"
	}
	return "run `" + r.ResumeCommand + "` to resume"
}

package condition

import (
	"cmp"
	"fmt"
	"strings"

	"quorate.dev/quorate/regions"
)

// workNouns names each operation. {about} is a placeholder for its target.
func workNouns() map[Work]string {
	return map[Work]string{
		Installing: "installation",
		Updating:   "rolling update",
		Adding:     "scale-up",
		Shrinking:  "scale-down",
		Replacing:  "replacement{about}",
		Resizing:   "volume change",
		Restarting: "restart{about}",
		Renewing:   "certificate renewal",
		Evacuating: "evacuation{about}",
		Restoring:  "restoration{about}",
		Drilling:   "drill{about}",
		Removing:   "removal of the deployment",
		Changing:   "run",
	}
}

func (r Run) title() string {
	about := ""
	switch {
	case r.Where == "":
	case r.Work == Drilling:
		about = ` "` + regions.InLine(r.Where) + `"`
	default:
		about = " of " + regions.InLine(r.Where)
	}
	return strings.Replace(cmp.Or(workNouns()[r.Work], workNouns()[Changing]), "{about}", about, 1)
}

// far returns the number of finished replicas after prefix, or "" if progress cannot be observed.
func (r Run) far(before string) string {
	if r.Total == 0 {
		return ""
	}
	return before + fmt.Sprintf("%d/%d replicas done", r.Done, r.Total)
}

func sayRun(f Facts) (what, next string) {
	r := *f.Run
	text := r.title() + " in progress"
	if r.Who != "" {
		text += " (started by " + regions.InLine(r.Who) + ")"
	}
	text += r.far("; ")
	if r.Now != "" {
		text += "; " + r.Now
	}
	if f.Paused != "" {
		return text + "; the run is waiting because " + f.Paused, "run `quorate resume` to continue"
	}
	if left, known := r.left(f.Now); known {
		text += ", " + roughly(left) + " left"
	}
	return text, ""
}

func sayLeft(f Facts) (what, next string) {
	r := *f.Left
	text := "the " + r.title() + " " + r.How
	if !r.Ended.IsZero() {
		text += " at " + When(r.Ended, f.Now)
	}
	if r.Now != "" {
		text += "; " + r.Now
	}
	if text += r.far("; "); len(f.Down) > 0 {
		text += "; " + f.down()
	}
	if f.leftVolumes() { // a rollback would not change the volumes
		return text + "; " + f.Volumes.What, f.Volumes.Next
	}
	if f.WayBack {
		return text, f.remedy()
	}
	if r.OnlyLock != "" {
		return text, r.next() + ". If that command reports no changes, release the lock with `quorate unlock " + r.OnlyLock + "`"
	}
	return text, r.next()
}

func (r *Run) next() string {
	if r == nil || r.Next == "" {
		return "run `quorate apply` to resume"
	}
	return "run `" + r.Next + "` to resume"
}

package condition

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/regions"
)

// workWords says each kind of work while it is done, and as a thing that ended early. {about} stands for what it is about.
func workWords() map[Work][2]string {
	return map[Work][2]string{
		Installing: {"Installing", "The installation"},
		Updating:   {"Updating", "The update"},
		Adding:     {"Adding replicas", "The addition of replicas"},
		Shrinking:  {"Removing replicas", "The removal of replicas"},
		Replacing:  {"Replacing{about}", "The replacement{about}"},
		Resizing:   {"Changing the volumes", "The change of the volumes"},
		Restarting: {"Restarting{about}", "The restart{about}"},
		Renewing:   {"Giving the replicas certificates", "The change of certificates"},
		Evacuating: {"Emptying{about}", "The evacuation{about}"},
		Restoring:  {"Bringing back{about}", "The return{about}"},
		Drilling:   {"Drill:{about}", "The drill"},
		Removing:   {"Removing the deployment", "The removal"},
		Changing:   {"A run is at work", "The last run"},
	}
}

// title says what the run is, at work or ended.
func (r Run) title(ended int) string {
	words, known := workWords()[r.Work]
	if !known {
		words = workWords()[Changing]
	}
	about := ""
	if r.Where != "" {
		about = " " + regions.InLine(r.Where)
		if ended == 1 {
			about = " of" + about
		}
	}
	return strings.Replace(words[ended], "{about}", about, 1)
}

// far says how many replicas are done; empty where that cannot be seen.
func (r Run) far(before string) string {
	if r.Total == 0 {
		return ""
	}
	return before + fmt.Sprintf("%d of %d replicas done", r.Done, r.Total)
}

func sayRun(f Facts) (what, next string) {
	r := *f.Run
	text := r.title(0)
	if r.Who != "" {
		text += " (" + regions.InLine(r.Who) + ")"
	}
	text += r.far(": ")
	if r.Now != "" {
		text += ": " + r.Now
	}
	if f.Paused != "" {
		return text + "; it waits, since " + f.Paused, "`quorate resume` lets it go on"
	}
	if left, known := r.left(f.Now); known {
		text += ", " + roughly(left) + " left"
	}
	return text, ""
}

func sayLeft(f Facts) (what, next string) {
	r := *f.Left
	text := r.title(1) + " " + r.How
	if !r.Ended.IsZero() {
		text += " at " + When(r.Ended, f.Now)
	}
	if r.Now != "" {
		text += "; " + r.Now
	}
	if text += r.far(", with "); len(f.Down) > 0 {
		text += "; " + f.down()
	}
	if f.leftVolumes() { // a rollback would leave them as they are
		return text + "; " + f.Volumes.What, f.Volumes.Next
	}
	if f.WayBack {
		return text, f.remedy()
	}
	if r.OnlyLock != "" {
		return text, r.next() + "; if that has nothing to do, `quorate unlock " + r.OnlyLock + "` frees the lock"
	}
	return text, r.next()
}

// next is the command that goes on with a run.
func (r *Run) next() string {
	if r == nil || r.Next == "" {
		return "`quorate apply` goes on"
	}
	return "`" + r.Next + "` goes on"
}

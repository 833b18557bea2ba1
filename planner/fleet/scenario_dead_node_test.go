package fleet

import (
	"slices"
	"testing"
	"time"
)

// A volume is lost and replaced many hours later. By then the dead node's address has expired from gossip, and the node reports no range
// count while its ranges move, which takes much longer than the step timeout.
func TestANodeThatDiedLongAgoIsReplaced(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		w, lost := installed(f), bankIn("east", 1)
		db := f.played.(*cockroachDB)
		f.do(func() { db.moving = 3 * w.topology(t).Spec.Rollout.TimeoutDuration() })
		f.losesVolume(lost)
		time.Sleep(remembered + time.Hour)
		in, plan := f.Replace(f.input(w, "replace"), lost)
		f.must(f.command(in, plan, "replace"))
		if slices.ContainsFunc(db.roll, func(e *entry) bool { return !e.gone && !db.lives(e) }) {
			t.Errorf("a dead node is still a member\n%s", f.tail())
		}
	})
}

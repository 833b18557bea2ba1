package regions

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// A rollback reverts a change of replica counts without reverting the upgrade before it.
func TestRollbackRevertsScalingSeparately(t *testing.T) {
	t.Parallel()
	v, now := topologyByVersion(t), time.Unix(100, 0)
	more := func(n int) string { return strings.Replace(v(n), "replicas: 3", "replicas: 4", 1) }
	type run struct {
		text    string
		outcome Outcome
		reverts string
	}
	for name, c := range map[string]struct {
		runs []run // after runs with the first and the second image
		want string
	}{
		"a scale-out":           {[]run{{more(2), OutcomeDone, ""}}, v(2)},
		"one that failed":       {[]run{{more(2), OutcomeFailed, ""}, {more(2), "", ""}}, v(2)},
		"a scale-in":            {[]run{{more(2), OutcomeDone, ""}, {v(2), OutcomeDone, ""}}, more(2)},
		"an upgrade after it":   {[]run{{more(2), OutcomeDone, ""}, {more(3), OutcomeFailed, ""}}, more(2)},
		"the same once more":    {[]run{{more(2), OutcomeDone, ""}, {v(2), OutcomeDone, more(2)}}, v(2)},
		"what was left is left": {[]run{{more(2), OutcomeDone, ""}, {v(2), OutcomeDone, more(2)}, {v(2), OutcomeDone, ""}}, v(1)},
		"its image is not left": {[]run{{more(2), OutcomeDone, ""}, {v(2), OutcomeFailed, more(2)}, {v(3), OutcomeFailed, ""}}, v(2)},
	} {
		p := &historyBuilder{t: t}
		for _, r := range append([]run{{v(1), OutcomeDone, ""}, {v(2), OutcomeDone, ""}}, c.runs...) {
			p.addRun(r.text, r.outcome, r.reverts)
		}
		target, err := FindRollbackTarget(p.clusterStates(), "", now, ParseRecorded)
		assert.Check(t, err == nil && target.Text == c.want, "%s: run %s, %v", name, target.To.ID, err)
		assert.Check(t, FindRollbackOf(p.clusterStates(), "of "+imageOfTopology(v(2)), now) == nil, "%s: the image is refused", name)
	}
}

func TestAutoRollbackIgnoresReplicaCounts(t *testing.T) {
	t.Parallel()
	v, now := topologyByVersion(t), time.Unix(100, 0)
	p := &historyBuilder{t: t}
	p.addRun(v(1), OutcomeDone, "")
	votes, sets := quorumOfAllHistories(p.clusterStates()), "of "+imageOfTopology(v(1))
	topology, _ := Parse([]byte(v(1)), "")
	assert.Assert(t, !votes.HasRollbackTarget(p.clusterStates(), topology, sets, now, ParseRecorded))
	topology.Spec.Regions[0].Clusters[0].Replicas++
	assert.Assert(t, votes.HasRollbackTarget(p.clusterStates(), topology, sets, now, ParseRecorded))
	p.addRun(strings.Replace(v(1), "replicas: 3", "replicas: 4", 1), OutcomeFailed, "")
	_, err := votes.AutoRollbackTarget(p.clusterStates(), sets, now)
	assert.ErrorIs(t, err, errNoRollbackTarget)
}

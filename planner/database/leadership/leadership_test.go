package leadership

import (
	"errors"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

func report(member, leader string, position int64) Report {
	return Report{ID: regions.ReplicaID{Cluster: member, Pool: "db"}, Leadership: dboutput.Leadership{
		Member: member, Leader: leader, IsLeader: member == leader, Position: position, HasPosition: position > 0,
	}}
}

func assess(reports ...Report) Status {
	return Assess(&regions.Topology{}, &profiles.LeadershipTransfer{MaxLag: new(int64(10))}, reports)
}

func TestRoles(t *testing.T) {
	t.Parallel()
	learner, electing := report("b", "a", 0), report("c", "", 0)
	learner.Learner, electing.NoLeader = true, true
	for name, c := range map[string]struct {
		reports []Report
		want    []Role
	}{
		"deposed leader": {
			[]Report{report("a", "a", 0), report("b", "b", 0), report("c", "b", 0)},
			[]Role{Disconnected, Leader, Follower},
		},
		"unqueried leader": {
			[]Report{report("a", "a", 0), report("b", "x", 0), report("c", "x", 0)},
			[]Role{Disconnected, Follower, Follower},
		},
		"two claims":        {[]Report{report("a", "a", 0), report("b", "b", 0)}, []Role{Disconnected, Disconnected}},
		"only the leader's": {[]Report{report("a", "", 0), report("b", "b", 0)}, []Role{Follower, Leader}},
		"learner and errors": {
			[]Report{report("a", "a", 0), learner, electing, {Err: errors.New("timeout")}},
			[]Role{Leader, NonVoter, Disconnected, Unknown},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			assert.DeepEqual(t, lists.Map(assess(c.reports...).Replicas, func(r Replica) Role { return r.Role }), c.want)
		})
	}
}

func TestSelectSkipsHighAndUnknownLag(t *testing.T) {
	t.Parallel()
	s := assess(report("a", "a", 100), report("b", "a", 89), report("c", "a", 0), report("d", "a", 101), report("e", "a", 90))
	ids := lists.Map(s.Replicas, func(r Replica) regions.ReplicaID { return r.ID })
	choice := s.Select([][]regions.ReplicaID{ids[1:], ids[:1]}, func(id regions.ReplicaID) string {
		return map[string]string{"d": "alarm"}[id.Cluster]
	})
	assert.Equal(t, choice.Target, ids[4])
	assert.DeepEqual(t, lists.Map(choice.Rejected, func(r Rejection) bool { return r.Lagging }), []bool{true, false, false})
	assert.Equal(t, *s.Of(ids[3]).Lag, int64(0))
}

package fleet

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// generic simulates a database that is only known to replicate its data.
type generic struct{ *database }

// admits rejects the volume of a removed member.
func (g generic) admits(p *pod) (waiting string) {
	if p.disk.data != nil && p.disk.data.gone {
		return crashLoop
	}
	return ""
}

func (g generic) begins(*pod) (ready bool) { return true }

// changedState records when the member on a replica's volume started or stopped.
func (g generic) changedState(id regions.ReplicaID) {
	if disk := g.diskOf(id); disk != nil && disk.data != nil {
		disk.data.since = g.now()
	}
}

func (g generic) joined(id regions.ReplicaID) {
	m := g.members[id]
	if m == nil {
		m = &member{troubles: []trouble{{from: g.now()}}}
		g.members[id] = m
	}
	if m.up {
		return // it joined before it was ready
	}
	m.up = true
	g.changedState(id)
	rebuild := 2*time.Second + g.some(g.opts.rebuild)
	if m.emptied {
		rebuild += 10 * g.opts.rebuild // all data is re-replicated
		g.after(rebuild, func() { m.emptied = m.emptied && !m.up })
	}
	m.troubles[len(m.troubles)-1].to = g.now().Add(rebuild)
}

func (g generic) left(id regions.ReplicaID) {
	if m := g.members[id]; m != nil && m.up {
		m.up = false
		g.changedState(id)
		m.troubles = append(m.troubles, trouble{from: g.now()})
	}
}

func (g generic) isolate(id regions.ReplicaID) {
	if g.cut == nil {
		g.cut = map[regions.ReplicaID]bool{}
	}
	g.cut[id] = true
}

// exec supports only bash, which is used to test connections.
func (g generic) exec(id regions.ReplicaID, argv []string) rollout.ExecResult {
	switch {
	case !slices.Contains(argv, "bash"):
		return rollout.ExecResult{Stderr: "unknown command " + strings.Join(argv, " "), ExitCode: 1}
	case !g.reaches(id, argv):
		return timedOut()
	}
	return rollout.ExecResult{}
}

func (g generic) changes([]string) bool { return false }

func (g generic) concerned(asked regions.ReplicaID, _ []string) string { return asked.Cluster }

// size omits replicas that have not joined yet, since they have no data.
func (g generic) size() int {
	if g.initialised {
		return len(g.members)
	}
	return len(g.topology.Replicas())
}

func (g generic) printVoters([]string) (stdout string, known bool) { return "", false }

func (g generic) checkTakenDown(*pod) {}

func (g generic) checkGivenUp(*entry) {}

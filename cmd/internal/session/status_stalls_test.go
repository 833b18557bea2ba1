package session

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/regions"
)

type delayedResult struct {
	delay    time.Duration
	stdout   string
	exitCode int
}

// fakePostgres is healthy, except for the commands of the primary, in cluster three, that contain one of its keys.
type fakePostgres map[string]delayedResult

func (p fakePostgres) exec(ctx context.Context, id regions.ReplicaID, argv []string, next func() (rollout.ExecResult, error),
) (rollout.ExecResult, error) {
	_, _ = fakeEtcd{}.exec(ctx, id, argv, next) // starts the command
	outputs := map[string]string{
		"database-id": "1", "diagnose": `{"format_version":"1.0"}`, "as standby": "standby,position\nt,1\n",
		"admin.py member": `{"role":"replica","database_system_identifier":"1"}`,
		"as synchronous":  "name,state,lag,synchronous\nbank-0.one,streaming,0,t\nbank-0.two,streaming,0,t\n",
	}
	if id.Cluster == "three" {
		outputs["diagnose"], outputs["as standby"] = `{"format_version":"1.0","writable":true}`, "standby,position\nf,1\n"
		outputs["admin.py member"] = `{"role":"primary","database_system_identifier":"1"}`
	}
	var result delayedResult
	for text, stdout := range outputs {
		if strings.Contains(strings.Join(argv, " "), text) {
			result.stdout = stdout
			if fault, found := p[text]; found && id.Cluster == "three" {
				result = fault
			}
		}
	}
	timers.Sleep(ctx, result.delay)
	return rollout.ExecResult{Stdout: result.stdout, ExitCode: result.exitCode}, ctx.Err()
}

const stalledDiagnosis = `{"format_version":"1.0","writable":false,"cause":{"code":"volume-stalled"}}`

func TestStatusAndMonitorDiagnoseAStalledPrimary(t *testing.T) {
	t.Parallel()
	stalled, hangs := delayedResult{delay: 10 * time.Second, stdout: stalledDiagnosis}, delayedResult{delay: forever}
	stopped := delayedResult{
		delay: 8 * time.Second, stdout: `{"role":"primary","database_system_identifier":"1","stopped":true,"reason":"REASON"}`,
	}
	for name, c := range map[string]struct {
		primary       fakePostgres
		isUnready     bool
		code, problem string
	}{
		"healthy":               {},
		"scripts of 7c8976ed":   {primary: fakePostgres{"diagnose": {}}},
		"slow answers":          {fakePostgres{"diagnose": stalled, "admin.py member": stopped}, false, "volume-stalled", "REASON"},
		"another command hangs": {fakePostgres{"diagnose": stalled, "as standby": hangs}, false, "volume-stalled", "three"},
		"unready":               {fakePostgres{"diagnose": stalled}, true, "volume-stalled", "three"},
		"health check hangs":    {primary: fakePostgres{"admin.py member": hangs}, problem: "three"},
		"diagnosis hangs":       {primary: fakePostgres{"diagnose": hangs}, code: "diagnosis-failed"},
		"diagnosis fails":       {primary: fakePostgres{"diagnose": {exitCode: 1}}, code: "diagnosis-failed"},
		"diagnosis is invalid":  {primary: fakePostgres{"diagnose": {stdout: "{"}}, code: "diagnosis-failed"},
	} {
		for _, isMonitor := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", monitor ", isMonitor), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					d := newMonitoredDatabase(t, "postgres", nil)
					d.InterceptExec, d.observed = c.primary.exec, withStatefulSets(runningReplicas(!c.isUnready))
					if !isMonitor {
						d.queryLimiter, d.stragglers = nil, new(StatusTimeouts).newDetector()
					}
					status := d.refresh(t, 2)
					findings := status.Diagnosis.Findings()
					if _, cause := status.Diagnosis.Writable(); cause != nil {
						findings = append(findings, *cause)
					}
					assert.Equal(t, strings.Join(lists.Map(findings, func(f diagnosis.Finding) string { return f.Code }), " "), c.code)
					assert.Assert(t, c.code == "" || findings[0].Replica.Cluster == "three")
					problems := strings.Join(status.HealthProblems, "\n")
					assert.Assert(t, strings.Contains(problems, c.problem) && (problems == "") == (c.problem == ""), problems)
				})
			})
		}
	}
}

// Every pod is ready, so only the primary's diagnosis shows that the standby in cluster one could not take over.
func TestStalledStandbyDoesNotServe(t *testing.T) {
	t.Parallel()
	primary := fakePostgres{
		"diagnose":       {stdout: `{"format_version":"1.1","writable":true,"followers":[{"replica":"two/bank-0","acknowledges":true}]}`},
		"as synchronous": {stdout: "name,state,lag,synchronous\nbank-0.two,streaming,0,t\n"},
	}
	for _, isMonitor := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			d := newMonitoredDatabase(t, "postgres", nil)
			d.InterceptExec, d.observed = primary.exec, withStatefulSets(runningReplicas(true))
			if !isMonitor {
				d.queryLimiter, d.stragglers = nil, new(StatusTimeouts).newDetector()
			}
			assert.DeepEqual(t, lists.Map(d.refresh(t, 2).Reports, regions.ReplicaReport.HasQuorum), []bool{false, true, true})
		})
	}
}

func withStatefulSets(observed []planner.Observation) []planner.Observation {
	for i := range observed {
		observed[i].State.StatefulSets = []regions.StatefulSetState{{Name: "bank", Replicas: 1}}
	}
	return observed
}

// PostgreSQL's quorum read is a commit, and each costs an idle database an archived segment.
func TestStatusDoesNotCommit(t *testing.T) {
	t.Parallel()
	for _, primary := range []fakePostgres{nil, {"diagnose": {stdout: stalledDiagnosis}}} {
		for unready := range 3 {
			w, observed := newStatusClusters(t, "postgres", nil, threeServers{}), withStatefulSets(runningReplicas(true))
			for i := range unready {
				observed[i].State.Pods[0].Ready = false
			}
			w.InterceptExec = func(ctx context.Context, id regions.ReplicaID, argv []string, next func() (rollout.ExecResult, error),
			) (rollout.ExecResult, error) {
				assert.Check(t, !slices.Equal(argv, w.Profile.Hooks.QuorumRead.Argv), "%d replicas are not ready", unready)
				return primary.exec(ctx, id, argv, next)
			}
			reports := w.CollectStatusEvidence(t.Context(), observed).Reports
			assert.Check(t, unready < 2 || reports[2].HasQuorumRead == (primary == nil))
		}
	}
}

// An idle etcd member with a stalled volume serves reads until the health check appends to the Raft log. It keeps naming a leader.
func TestStalledEtcdMembersCountAsDown(t *testing.T) {
	t.Parallel()
	for stalled, want := range map[string]quorum.Verdict{"one": quorum.Held, "one two three": quorum.Unknown} {
		synctest.Test(t, func(t *testing.T) {
			w, observed := newStatusClusters(t, "etcd", &StatusTimeouts{}, threeServers{}), withStatefulSets(runningReplicas(true))
			var hasAppended atomic.Bool
			w.InterceptExec = func(ctx context.Context, id regions.ReplicaID, argv []string, next func() (rollout.ExecResult, error),
			) (rollout.ExecResult, error) {
				if slices.Contains(argv, "health") ||
					slices.Contains(argv, "get") && hasAppended.Load() && strings.Contains(stalled, id.Cluster) {
					hasAppended.Store(true)
					return fakeEtcd{latency: forever}.exec(ctx, id, argv, next)
				}
				return fakeEtcd{}.exec(ctx, id, argv, next)
			}
			for range 2 {
				in := quorum.Input{Topology: w.Topology, States: planner.ReachableStates(observed)}
				in.Reports = w.CollectStatusEvidence(t.Context(), observed).Reports
				ids := lists.Map(w.Topology.Replicas(), func(r regions.Replica) regions.ReplicaID { return r.ID })
				tolerance := safety.AssessTolerance(safety.ToleranceInput{Input: in, Expected: ids})
				assert.Equal(t, tolerance.Quorum.Verdict, want)
				for _, id := range ids {
					assert.Equal(t, tolerance.NotServing[id] == "stalled", strings.Contains(stalled, id.Cluster), id)
				}
			}
		})
	}
}

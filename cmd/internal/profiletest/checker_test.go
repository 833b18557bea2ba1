package profiletest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// fakeDatabase is the database of testProfile, with an engine that retries its commands until the timeout.
type fakeDatabase struct {
	monitor *commandMonitor
	// override replaces the output of a dbctl subcommand.
	override map[string]dboutput.Output
	// foreign is listed as another member, unless it is empty.
	foreign string
	// losesData makes a replacement delete all writes.
	losesData bool
	// leaderOnly are the subcommands that fail in a follower.
	leaderOnly []string

	mu               sync.Mutex
	members, running int
	leader           string
	written          []string
	executed         []string // subcommands
}

func fakeReplica(ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: "c1", Pool: "shop", Ordinal: ordinal}
}

func (f *fakeDatabase) runInEngine(ctx context.Context, argv ...string) error {
	for deadline := time.Now().Add(15 * time.Minute); ctx.Err() == nil && time.Now().Before(deadline); timers.Sleep(ctx, time.Second) {
		result, err := f.monitor.intercept(ctx, fakeReplica(0), argv, func() (rollout.ExecResult, error) {
			out, err := f.Exec(ctx, fakeReplica(0), argv)
			return rollout.ExecResult{Stdout: out.Stdout, Stderr: out.Stderr, ExitCode: out.ExitCode}, err
		})
		if err == nil && result.ExitCode == 0 && (argv[1] != "health" || strings.Contains(result.Stdout, `"up":true`)) {
			return nil
		}
	}
	return errors.New("timed out")
}

func (f *fakeDatabase) Apply(ctx context.Context, extra int) error {
	timers.Sleep(ctx, time.Millisecond) // in virtual time, this lets the checker finish its first poll of the pods
	f.mu.Lock()
	removes := f.members > quorumSize+extra
	f.mu.Unlock()
	if removes {
		if err := f.runInEngine(ctx, "dbctl", "remove", "m3"); err != nil {
			return err
		}
	}
	f.mu.Lock()
	f.members, f.running = quorumSize+extra, quorumSize+extra
	f.mu.Unlock()
	return f.runInEngine(ctx, "dbctl", "health")
}

func (f *fakeDatabase) Restart(ctx context.Context) error {
	return f.runInEngine(ctx, "dbctl", "health")
}

func (f *fakeDatabase) Replace(context.Context, regions.ReplicaID) error {
	if f.losesData {
		f.written = nil
	}
	return nil
}

func (f *fakeDatabase) SetRunningReplicas(_ context.Context, _ string, count int) error {
	f.running = count
	return nil
}

func (f *fakeDatabase) Observe(context.Context) (regions.ClusterState, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	state := regions.ClusterState{Cluster: "c1"}
	for ordinal := range f.running {
		state.Pods = append(state.Pods, regions.PodState{ID: fakeReplica(ordinal), Phase: "Running", Ready: true})
	}
	return state, nil
}

func (*fakeDatabase) CheckCertificates(context.Context) error { return errors.ErrUnsupported }

func (*fakeDatabase) VerifySnapshot(context.Context, regions.ReplicaID) error {
	return errors.ErrUnsupported
}

func (f *fakeDatabase) Exec(_ context.Context, id regions.ReplicaID, argv []string) (out dboutput.Output, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.executed = append(f.executed, argv[1])
	if out, found := f.override[argv[1]]; found && out.Failure != "" {
		return dboutput.Output{}, errors.New(out.Failure)
	} else if found {
		return out, nil
	}
	if slices.Contains(f.leaderOnly, argv[1]) && f.leader != fmt.Sprintf("m%d", id.Ordinal) {
		return dboutput.Output{ExitCode: 1, Stderr: "not the leader"}, nil
	}
	switch argv[1] {
	case "members", "followers", "health":
		out.Stdout = f.memberTable(argv[1] == "members")
	case "id":
		out.Stdout = "id=abc"
	case "read":
		if f.running <= f.members/2 {
			out.ExitCode = 1
		}
	case "leader":
		out.Stdout = fmt.Sprintf(`[{"id":"m%d","leader":%q}]`, id.Ordinal, f.leader)
	case "transfer":
		f.leader = argv[2]
	case "write":
		f.written = append(f.written, argv[2])
	case "dump":
		out.Stdout = strings.Join(f.written, "\n")
	case "clear":
		f.written = nil
	}
	return out, nil
}

func (f *fakeDatabase) memberTable(withForeign bool) string {
	var rows []string
	for n := range f.members {
		rows = append(rows, fmt.Sprintf(`{"id":"m%d","host":"shop-%d.c1.%s.test","up":%t}`, n, n, scratchName, n < f.running))
	}
	if withForeign && f.foreign != "" {
		rows = append(rows, fmt.Sprintf(`{"id":"other","host":%q}`, f.foreign))
	}
	return "[" + strings.Join(rows, ",") + "]"
}

// runChecks runs in virtual time, and returns the results and how long they took.
func runChecks(t *testing.T, test *Test, db *fakeDatabase, timeout time.Duration) (results []Result, took time.Duration) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &checker{
			target: db, topology: test.preview.Topology, profile: test.preview.Profile, pool: "shop",
			grace: 20 * time.Second, timeout: 5 * time.Minute, now: time.Now, onResult: func(Result) {},
		}
		c.initMonitor()
		db.monitor, db.leader = c.monitor, "m0"
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		began := time.Now()
		results, took = c.runAll(ctx), time.Since(began)
	})
	return results, took
}

func namesWith(results []Result, verdict Verdict) []string {
	return lists.Map(lists.Filter(results, func(r Result) bool { return r.Verdict == verdict }), func(r Result) string { return r.Check })
}

func TestCorrectProfilePasses(t *testing.T) {
	t.Parallel()
	results, _ := runChecks(t, mustPrepare(t, userBaseFiles("", ""), Options{}), &fakeDatabase{}, time.Hour)
	assert.DeepEqual(t, namesWith(results, Pass), []string{
		"install", "health-check", "database-id", "member-list", "quorum-read", "member-ownership", "leader", "leadership-transfer",
		"client", "write-audit", "member-down", "rolling-restart", "add-member", "remove-member", "replace-member",
		"no-lost-writes", "quorum-loss",
	})
	assert.DeepEqual(t, namesWith(results, NotDeclared), []string{"replication-factor", "version-pinning", "certificates", "snapshots"})
}

func TestCommandsRunInTheLeader(t *testing.T) {
	t.Parallel()
	files := userBaseFiles("", "")
	files["profile/profile.yaml"] = strings.NewReplacer(
		"client: {", "client: {runOn: leader, ", "writeAudit:", "writeAudit:\n    runOn: leader",
		"argv: [dbctl, health]", "runOn: leader, argv: [dbctl, followers]",
	).Replace(testProfile)
	test, leaderOnly := mustPrepare(t, files, Options{}), []string{"put", "write", "dump", "clear", "followers"}
	results, _ := runChecks(t, test, &fakeDatabase{leaderOnly: leaderOnly}, time.Hour)
	assert.Equal(t, len(namesWith(results, Pass)), 17, "%+v", results)

	noLeader := map[string]dboutput.Output{"leader": {Stdout: `[{"id":"m0","leader":""}]`}}
	results, _ = runChecks(t, test, &fakeDatabase{override: noLeader}, time.Hour)
	health := results[slices.IndexFunc(results, func(r Result) bool { return r.Check == "health-check" })]
	assert.Assert(t, health.Verdict == Fail && health.Command.Key == keyLeaderQuery, "%+v", health)
}

func TestFaultIsReportedQuicklyWithItsCommand(t *testing.T) {
	t.Parallel()
	test := mustPrepare(t, userBaseFiles("", ""), Options{})
	const healthKey, transferKey = "hooks.healthCheck.tables[0]", "hooks.leadershipTransfer.transfer"
	wrong := dboutput.Output{ExitCode: 2, Stderr: "unknown flag"}
	missing := dboutput.Output{Failure: `OCI runtime exec failed: exec: "dbctl": executable file not found in $PATH`}
	allUp := dboutput.Output{Stdout: (&fakeDatabase{members: 3, running: 3}).memberTable(false)}
	renamed := dboutput.Output{Stdout: strings.ReplaceAll(allUp.Stdout, "up", "ok")}
	isLeader := dboutput.Output{Stdout: `[{"id":"m0","leader":"m0"}]`}
	for name, c := range map[string]struct {
		subcommand string
		output     dboutput.Output
		check, key string
		within     time.Duration
	}{
		"wrong health command":   {"health", wrong, "health-check", healthKey, 25 * time.Second},
		"missing client":         {"health", missing, "health-check", healthKey, 2 * time.Second},
		"renamed column":         {"health", renamed, "health-check", healthKey, 25 * time.Second},
		"health never fails":     {"health", allUp, "member-down", "hooks.healthCheck", 65 * time.Second},
		"changed database ID":    {"id", dboutput.Output{Stdout: "ID: abc"}, "database-id", "hooks.clusterID", 25 * time.Second},
		"changed member list":    {"members", dboutput.Output{Stdout: "m0 m1 m2"}, "member-list", "members.list", 25 * time.Second},
		"wrong quorum read":      {"read", wrong, "quorum-read", "hooks.quorumRead", 5 * time.Second},
		"local quorum read":      {"read", dboutput.Output{}, "quorum-loss", "hooks.quorumRead", 65 * time.Second},
		"three leaders":          {"leader", isLeader, "leader", "hooks.leadershipTransfer.query", 25 * time.Second},
		"ineffective transfer":   {"transfer", dboutput.Output{}, "leadership-transfer", transferKey, 25 * time.Second},
		"wrong client example":   {"put", wrong, "client", "client", 2 * time.Second},
		"ineffective write":      {"write", dboutput.Output{}, "write-audit", "hooks.writeAudit.read", 25 * time.Second},
		"ineffective delete":     {"clear", dboutput.Output{}, "write-audit", "hooks.writeAudit.read", 25 * time.Second},
		"wrong remove command":   {"remove", wrong, "remove-member", "members.preRemove", 25 * time.Second},
		"missing remove program": {"remove", missing, "remove-member", "members.preRemove", 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			results, took := runChecks(t, test, &fakeDatabase{override: map[string]dboutput.Output{c.subcommand: c.output}}, time.Hour)
			failed := lists.Filter(results, func(r Result) bool { return r.Verdict == Fail && r.Check != "install" })
			assert.DeepEqual(t, namesWith(failed, Fail), []string{c.check})
			command := failed[0].Command
			assert.Equal(t, command.Key, c.key)
			if c.check != "write-audit" { // there, only the read shows the fault
				assert.Assert(t, strings.HasPrefix(command.Command, "dbctl "+c.subcommand), command.Command)
				assert.Equal(t, c.output,
					dboutput.Output{Stdout: command.Stdout, Stderr: command.Stderr, ExitCode: command.ExitCode, Failure: command.Error})
			}
			assert.Assert(t, took <= c.within, took)
		})
	}
}

func TestRetryableErrorIsLeftToTheEngine(t *testing.T) {
	t.Parallel()
	db := &fakeDatabase{override: map[string]dboutput.Output{"remove": {ExitCode: 1, Stderr: "try again"}}}
	results, took := runChecks(t, mustPrepare(t, userBaseFiles("", ""), Options{}), db, time.Hour)
	assert.DeepEqual(t, namesWith(results, Fail), []string{"remove-member"})
	assert.Assert(t, took >= 15*time.Minute, took)
}

func TestLostWritesFail(t *testing.T) {
	t.Parallel()
	results, _ := runChecks(t, mustPrepare(t, userBaseFiles("", ""), Options{}), &fakeDatabase{losesData: true}, time.Hour)
	assert.DeepEqual(t, namesWith(results, Fail), []string{"no-lost-writes"})
}

func TestInterruptSkipsTheRemainingChecks(t *testing.T) {
	t.Parallel()
	db := &fakeDatabase{override: map[string]dboutput.Output{"remove": {ExitCode: 1, Stderr: "try again"}}}
	results, took := runChecks(t, mustPrepare(t, userBaseFiles("", ""), Options{}), db, time.Minute)
	assert.Equal(t, len(namesWith(results, Fail)), 0)
	assert.DeepEqual(t, namesWith(results, Skipped), []string{"remove-member", "replace-member", "no-lost-writes", "quorum-loss"})
	assert.Equal(t, took, time.Minute)
}

func TestForeignMemberBlocksEveryChangingCommand(t *testing.T) {
	t.Parallel()
	test := mustPrepare(t, userBaseFiles("", ""), Options{})
	for _, address := range []string{"shop-0.c1.shop.db.example.com", "10.1.0.4", "shop-7.c1." + scratchName + ".test"} {
		db := &fakeDatabase{foreign: address}
		results, _ := runChecks(t, test, db, time.Hour)
		assert.DeepEqual(t, namesWith(results, Fail), []string{"member-list"})
		// The engine is also held back, and so are commands that the profile does not define.
		for _, argv := range [][]string{{"dbctl", "remove", "m1"}, {"dbctl", "read", "--delete"}, {"other", "command"}} {
			_, err := db.monitor.intercept(t.Context(), fakeReplica(0), argv, func() (rollout.ExecResult, error) {
				t.Errorf("%q ran", argv)
				return rollout.ExecResult{}, nil
			})
			assert.ErrorIs(t, err, errForeignMember)
		}
		assert.DeepEqual(t, slices.Compact(slices.Sorted(slices.Values(db.executed))), []string{"health", "id", "members", "read"})
	}
}

package simulator

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func (w testTopology) withArchive() testTopology {
	return w.withEdit(func(t *regions.Topology) {
		t.Spec.Archive = &regions.Archive{Secret: "archive", RetentionDays: 7, Repository: map[string]string{"type": "s3", "path": "/db"}}
	})
}

func (f *testSimulator) prepareArchiveRestore(w testTopology, source archive.Source, id string) *preparedRun {
	return f.prepareWithEvidence(f.observeInput(w, id), id, func(in planner.Input) *planner.Plan {
		return planner.BuildArchiveRestore(in, source)
	})
}

func (f *testSimulator) assertArchive(isCopy bool) {
	f.t.Helper()
	f.readLocked(func() {
		a := f.declaredDatabase().archive
		assert.Check(f.t, a.backedUp && (a.origin != nil) == isCopy, "%+v", a)
	})
}

// editArchiveReports replaces text in the replicas' answers to the plan's queries.
func (f *testSimulator) editArchiveReports(text string) {
	f.mutateLocked(func() {
		f.queries.exec = func(argv []string, result *rollout.ExecResult) error {
			if simulatedVerb(argv) == verbArchive {
				result.Stdout = strings.Replace(result.Stdout, `{`, `{`+text+`,`, 1)
			}
			return nil
		}
	})
}

// repositoryChecks fails the check of the repository in north, with an exit code or with an error.
type repositoryChecks struct {
	rollout.ImageRunner
	err      error
	requests *[]archive.Check
}

func (r repositoryChecks) RunInImage(ctx context.Context, run rollout.ImageRun, waiting func(string)) (rollout.ExecResult, error) {
	var check archive.Check
	if run.AsReplica && json.Unmarshal([]byte(run.Argv[len(run.Argv)-1]), &check) == nil {
		*r.requests = append(*r.requests, archive.Check{Cluster: check.Cluster, Previous: check.Previous, Last: check.Last})
	}
	if check.Cluster == "north" {
		return rollout.ExecResult{ExitCode: 1, Stderr: "403"}, r.err
	}
	return r.ImageRunner.RunInImage(ctx, run, waiting)
}

func (c *preparedRun) executeWithBrokenRepository(failure error) (requests []archive.Check, _ error) {
	defer c.cancel()
	c.onEvent = func(e rollout.Event) { c.events = append(c.events, e) }
	ports := c.enginePorts()
	ports.Images = repositoryChecks{ports.Images, failure, &requests}
	err := rollout.Run(c.ctx, ports, c.work, c.plan)
	return requests, err
}

func TestRepositoryIsCheckedBeforeItIsUsed(t *testing.T) {
	without, w := postgresTopology(), postgresTopology().withArchive()
	assertWarns := func(f *testSimulator, c *preparedRun, failure error) {
		requests, err := c.executeWithBrokenRepository(failure)
		assert.NilError(f.t, err)
		assert.DeepEqual(f.t, requests, []archive.Check{
			{Cluster: "east"}, {Cluster: "north", Previous: "east"}, {Cluster: "west", Previous: "east", Last: true},
		})
		assert.Assert(f.t, slices.ContainsFunc(c.events, func(e rollout.Event) bool { return e.Code == "repository-unchecked" }))
	}
	isCheck := func(s planner.Step) bool { return s.Payload.Hook == planner.HookCheckRepository }
	runScenarios(t, map[string]func(*testSimulator){
		"a standby's wrong key stops the run before any restart": func(f *testSimulator) {
			f.mustApply(without, "install")
			for _, id := range []string{"first", "again"} {
				_, err := f.prepareApply(w, id).executeWithBrokenRepository(nil)
				refused, _ := errors.AsType[*rollout.CheckError](err)
				assert.Assert(f.t, refused != nil && refused.Refusals[0].Code == "unusable-repository", err)
				assert.Equal(f.t, refused.Refusals[0].Cluster, "north")
			}
			f.assertNoRestartsExcept()
			f.mustApply(w, "corrected")
			assert.Assert(f.t, !slices.ContainsFunc(f.prepareApply(w.withParameter("200"), "other").plan.Steps, isCheck))
		},
		"a failed check stops an installation": func(f *testSimulator) {
			requests, err := f.prepareApply(w, "install").executeWithBrokenRepository(errors.New("the pod does not start"))
			assert.Assert(f.t, err != nil && len(requests) == 2)
		},
		"a role that may not create the pod gets a warning": func(f *testSimulator) {
			assertWarns(f, f.prepareApply(w, "install"), rollout.ErrForbidden)
		},
		"so does a restore": func(f *testSimulator) {
			assertWarns(f, f.prepareArchiveRestore(w, archive.Source{}, "restore"), nil)
		},
		"--skip-preflight starts no pod": func(f *testSimulator) {
			c := f.prepareApply(w, "skipped")
			c.work.SkipPreflight = true
			requests, err := c.executeWithBrokenRepository(nil)
			assert.Assert(f.t, err == nil && len(requests) == 0, err)
		},
	})
}

func TestArchiveBackupAndRestore(t *testing.T) {
	w := postgresTopology().withArchive()
	source := archive.Source{Generation: "bank-1", Time: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)}
	runScenarios(t, map[string]func(*testSimulator){
		"a restore never touches a database": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.assertRefused(f.prepareArchiveRestore(w, source, "over"), "has-data")
		},
		"a snapshot file is refused": func(f *testSimulator) {
			f.mustApply(w, "install")
			d := &disaster{testSimulator: f, file: restorable(w)}
			f.assertRefused(d.prepareRecovery(restoreRequest("file"), "file"), "cannot-restore")
		},
		"a finished restore is not taken for a new one": func(f *testSimulator) {
			f.mustRun(f.prepareArchiveRestore(w, source, "restore"))
			f.assertArchive(true)
			f.assertConverged(w)
			f.assertRefused(f.prepareArchiveRestore(w, source, "again"), "has-data")
		},
		"a failed query is not taken for a backup": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.editArchiveReports(`"primary":"unreadable"`)
			assert.Assert(f.t, slices.ContainsFunc(f.prepareApply(w, "check").plan.Steps, func(s planner.Step) bool {
				return s.Payload.Hook == planner.HookBackup
			}))
		},
		"a backup that repairs archiving is followed by the move of the leader": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.mutateLocked(func() { f.declaredDatabase().archive.backedUp = false })
			f.editArchiveReports(`"failing":true`)
			preferring := w.preferringLeaderIn(w.buildTopology(f.t).Spec.Regions[1].Name)
			c := f.prepareApply(preferring, "repair")
			f.editArchiveReports(`"failing":false`)
			f.mustRun(c)
			f.assertConverged(preferring)
		},
		"a restart and a drill warn unless archiving is known to work": func(f *testSimulator) {
			f.mustApply(w, "install")
			f.mutateLocked(func() { f.declaredDatabase().leader = replicaIn("east", 0) })
			countNotes := func() []int {
				return []int{len(f.prepareRestart(w, "", "restart").plan.Notes), len(f.prepareFailoverDrill(w, "drill").plan.Notes)}
			}
			before := countNotes()
			for _, report := range []string{`"failing":true`, `"primary":"unreadable"`} {
				f.editArchiveReports(report)
				got := countNotes()
				assert.Check(f.t, slices.Equal(got, []int{before[0] + 1, before[1] + 1}), "%s: %v, was %v", report, got, before)
			}
		},
		"a job outlasts the timeout only while it advances": func(f *testSimulator) {
			f.mustApply(w, "install")
			for step, finishes := range []bool{false, true} {
				f.mutateLocked(func() { f.declaredDatabase().archive.backedUp = false })
				progress, end := int64(0), f.Now().Add(20*time.Minute)
				c := f.prepareApply(w, "backup"+string(rune('0'+step)))
				err := c.executeWithCommands(map[string]podExecFunc{
					simulatedProgram: func(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error) {
						if simulatedVerb(argv) != verbArchive || parseArchiveRequest(argv).isQuery() || f.Now().After(end) {
							return c.enginePorts().Pods.Exec(ctx, id, argv)
						}
						progress += int64(step)
						return jsonResult(archive.Job{State: archive.Running, Progress: progress}), nil
					},
				})
				assert.Equal(f.t, err == nil, finishes, "%v", err)
			}
		},
	})
}

func TestRestoreThatEndsAtAGapFinishesAndFails(t *testing.T) {
	w := postgresTopology().withArchive()
	// run adds a gap to the origin in the replicas' responses. backup selects a fault in or after the first backup.
	run := func(f *testSimulator, c *preparedRun, backup string) error {
		c.onEvent = func(e rollout.Event) { c.events = append(c.events, e) }
		return c.executeWithCommands(map[string]podExecFunc{
			simulatedProgram: func(ctx context.Context, id regions.ReplicaID, argv []string) (rollout.ExecResult, error) {
				isArchive, isBackedUp := simulatedVerb(argv) == verbArchive, false
				f.readLocked(func() { isBackedUp = f.declaredDatabase().archive.backedUp })
				switch {
				case isArchive && backup == "fail" && parseArchiveRequest(argv).Operation == archive.Backup:
					return jsonResult(archive.Job{State: archive.Failed}), nil
				case isArchive && backup == "then no response" && parseArchiveRequest(argv).isQuery() && isBackedUp:
					return rollout.ExecResult{ExitCode: 1}, nil
				}
				result, err := c.enginePorts().Pods.Exec(ctx, id, argv)
				result.Stdout = strings.Replace(result.Stdout, `"origin":{`, `"origin":{"stopped_at_gap":true,"missing_wal":"0A",`, 1)
				return result, err
			},
		})
	}
	assertGap := func(f *testSimulator, c *preparedRun) {
		gap, _ := errors.AsType[archive.GapError](run(f, c, ""))
		assert.Equal(f.t, gap.Point.MissingWAL, "0A")
		end := c.events[len(c.events)-1]
		assert.Check(f.t, end.Type == rollout.EventRunEnd && end.Code == "wal-missing" && end.Message != "done", "%+v", end)
		f.assertArchive(true)
	}
	assertStopped := func(f *testSimulator, backup string) {
		err := run(f, f.prepareArchiveRestore(w, archive.Source{}, "first"), backup)
		assert.Assert(f.t, errors.As(err, new(*rollout.StoppedError)), err)
	}
	runScenarios(t, map[string]func(*testSimulator){
		"at once": func(f *testSimulator) {
			assertGap(f, f.prepareArchiveRestore(w, archive.Source{}, "restore"))
			f.assertConverged(w)
		},
		"resumed": func(f *testSimulator) {
			assertStopped(f, "fail")
			assertGap(f, f.prepareArchiveRestore(w, archive.Source{}, "again"))
			f.assertConverged(w)
		},
		"finished by apply": func(f *testSimulator) {
			prepare := func(id string, build func(planner.Input) *planner.Plan) *preparedRun {
				in, plan := PlanWithEvidence(context.Background(), f.Simulator, f.observeInput(w, id), build)
				return f.withHistory(in, plan, id)
			}
			restore := func(in planner.Input) *planner.Plan { return planner.BuildArchiveRestore(in, archive.Source{}) }
			assert.Assert(f.t, run(f, prepare("restore", restore), "fail") != nil)
			assertGap(f, prepare("apply", planner.Build))
			f.mutateLocked(func() { f.declaredDatabase().archive.backedUp = false })
			assert.NilError(f.t, run(f, prepare("later", planner.Build), ""))
		},
		"a recovery": func(f *testSimulator) {
			d, request := newPostgresDisaster(f), confirmUnfenced(recoverRequest(eastOnly...))
			request.Archive.Prefer = archive.SideArchive
			assertGap(f, d.prepareRecovery(request, "recover"))
		},
		"an unknown result is no success": func(f *testSimulator) {
			assertStopped(f, "then no response")
			assertGap(f, f.prepareArchiveRestore(w, archive.Source{}, "again"))
		},
	})
}

// newPostgresDisaster installs the database, and loses two regions.
func newPostgresDisaster(f *testSimulator) *disaster {
	d := &disaster{testSimulator: f, file: restorable(postgresTopology().withArchive())}
	f.mustApply(d.file, "install")
	d.loseRegions(eastOnly...)
	return d
}

func TestPromotionNeedsTheUsersChoices(t *testing.T) {
	const diverged = `"diverged":true,"archive":{"timeline":2,"lsn":"0/1"}`
	const damaged = diverged + `,"restorable":true,"only_damaged":true`
	scenarios := map[string]func(*testSimulator){}
	for name, c := range map[string]struct {
		report string
		choice archive.RecoveryOptions
		want   []string
	}{
		"diverged":               {diverged, archive.RecoveryOptions{}, []string{"diverged"}},
		"diverged, and chosen":   {diverged + `,"restorable":true`, archive.RecoveryOptions{Prefer: archive.SideArchive}, nil},
		"diverged, with a gap":   {diverged, archive.RecoveryOptions{Prefer: archive.SideArchive}, []string{"no-backup"}},
		"a damaged backup":       {damaged, archive.RecoveryOptions{Prefer: archive.SideArchive}, []string{"damaged-backup"}},
		"damaged, and allowed":   {damaged, archive.RecoveryOptions{Prefer: archive.SideArchive, AllowDamaged: true}, nil},
		"damaged, but not used":  {damaged, archive.RecoveryOptions{Prefer: archive.SideSurvivor}, nil},
		"unreachable repository": {`"repository_error":"timeout"`, archive.RecoveryOptions{}, []string{"repository-unreachable"}},
		"a failing query":        {`"primary":"unreadable"`, archive.RecoveryOptions{}, []string{"quorum-unknown"}},
		"automatic failover":     {`"fails_over":true`, archive.RecoveryOptions{}, []string{"has-quorum"}},
	} {
		scenarios[name] = func(f *testSimulator) {
			d, request := newPostgresDisaster(f), confirmUnfenced(recoverRequest(eastOnly...))
			request.Archive = c.choice
			f.editArchiveReports(c.report)
			codes := lists.Map(d.prepareRecovery(request, "recover").plan.Refusals, func(r planner.Refusal) string { return r.Code })
			assert.Assert(f.t, slices.Equal(codes, c.want), codes)
		}
	}
	scenarios["automatic failover, just before the first step"] = func(f *testSimulator) {
		c := newPostgresDisaster(f).prepareRecovery(confirmUnfenced(recoverRequest(eastOnly...)), "recover").withoutReplanning()
		f.editArchiveReports(`"fails_over":true`)
		pods := f.podUIDs()
		stopped, isUnsafe := errors.AsType[*rollout.CheckError](c.executePlan())
		assert.Assert(f.t, isUnsafe && stopped.Refusals[0].Check == "lost-clusters", "%v", stopped)
		assert.DeepEqual(f.t, f.podUIDs(), pods)
	}
	runScenarios(t, scenarios)
}

func TestCrashWithArchive(t *testing.T) {
	t.Parallel()
	w := postgresTopology().withArchive()
	recovery := func(f *testSimulator, id string) *preparedRun {
		return (&disaster{testSimulator: f, file: restorable(w)}).prepareRecovery(confirmUnfenced(recoverRequest(eastOnly...)), id)
	}
	disaster := func(f *testSimulator) { newPostgresDisaster(f) }
	runCrashTests(t, []commandCase{
		{
			name: "enable", target: w, setup: func(f *testSimulator) { f.mustApply(postgresTopology(), "install") },
			verify: func(f *testSimulator) { f.assertArchive(false); f.assertConverged(w) },
		},
		{
			name: "restore", target: w, setup: func(*testSimulator) {},
			newRun: func(f *testSimulator, id string) *preparedRun {
				return f.prepareArchiveRestore(w, archive.Source{}, id)
			},
			verify: func(f *testSimulator) { f.assertArchive(true); f.assertMembersConverged(w, 0) },
		},
		{name: "recover", target: w, setup: disaster, newRun: recovery, verify: func(f *testSimulator) {
			f.assertArchive(true)
			replaced := restorable(w).withReplacedClusters(eastOnly...)
			f.mustApply(replaced, "regrow")
			f.assertMembersConverged(replaced, -1)
		}},
	}, 23, []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite},
		func(f *testSimulator, k commandCase) *preparedRun { return k.prepareRun(f, "killed") },
		func(f *testSimulator, k commandCase) {
			// A restore that has recorded its success is refused. The checks that follow show that it had nothing left to do.
			if c := k.prepareRun(f, "again"); len(c.plan.Refusals) != 1 || c.plan.Refusals[0].Code != "has-data" {
				f.mustRun(c)
			}
		})
}

package simulator

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbimport"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

func logicalTopology() testTopology {
	return postgresTopology().withEdit(func(t *regions.Topology) { t.Spec.LogicalReplication = "enabled" })
}

func (f *testSimulator) endangerSlot(isAtRisk bool) {
	f.mutateLocked(func() {
		if f.declaredDatabase().diagnosis = ""; isAtRisk {
			f.declaredDatabase().diagnosis = `{"format_version":"1.2","findings":[{"code":"slot-unsynchronised","blocks":true}]}`
		}
	})
}

func TestDisruptionsWaitForSlots(t *testing.T) {
	w := logicalTopology()
	scenarios := map[string]func(*testSimulator){
		"a repair does not": func(f *testSimulator) {
			f.installWithLeader(w)
			f.endangerSlot(true)
			f.sickenUntilRestarted(sickReplicas{west0: unreadyButServing})
			f.mustRun(f.prepareRestart(w, west0.String(), "restart"))
			f.loseVolume(north0)
			time.Sleep(time.Minute)
			f.mustRun(f.prepareReplace(w, north0, "replace"))
		},
		"the fault tolerance is known after the last step has waited": func(f *testSimulator) {
			f.installWithLeader(w)
			preferring := w.withEdit(func(t *regions.Topology) {
				t.Spec.LogicalReplication, t.Spec.PreferredLeaderRegions = "enabled", []string{"r-north"}
			})
			c, waited := f.prepareApply(preferring, "run"), false
			c.onEvent = func(e rollout.Event) { waited = waited || e.Health != nil && e.Health.HealthCheckFailed }
			f.endangerSlot(true)
			time.AfterFunc(time.Minute, func() { f.endangerSlot(false) })
			f.mustRun(c)
			assert.Assert(f.t, waited && !c.lastHealth().IsUnknown, "%+v", c.lastHealth())
		},
	}
	for name, prepare := range map[string]func(*testSimulator, string) *preparedRun{
		"restart":    func(f *testSimulator, id string) *preparedRun { return f.prepareRestart(w, west0.String(), id) },
		"switchover": func(f *testSimulator, id string) *preparedRun { return f.prepareSwitchover(w, "r-north", id) },
	} {
		scenarios[name+" until they are synchronised"] = func(f *testSimulator) {
			f.installWithLeader(w)
			f.endangerSlot(true)
			began := time.Now()
			time.AfterFunc(2*time.Minute, func() { f.endangerSlot(false) })
			f.mustRun(prepare(f, "run"))
			assert.Assert(f.t, time.Since(began) > 2*time.Minute)
		}
		scenarios[name+" unless that is overridden"] = func(f *testSimulator) {
			f.installWithLeader(w)
			f.endangerSlot(true)
			assert.Assert(f.t, prepare(f, "waits").executePlan() != nil)
			f.assumeSafe = []string{"replication-slots"}
			f.mustRun(prepare(f, "run"))
		}
	}
	runScenarios(t, scenarios)
}

// scriptedImporter returns its jobs in turn, and an error for one without a state.
type scriptedImporter struct {
	jobs     []archive.Job
	requests []dbimport.Request
}

func (s *scriptedImporter) PollImport(_ context.Context, request dbimport.Request) (archive.Job, error) {
	job := s.jobs[min(len(s.requests), len(s.jobs)-1)]
	if s.requests = append(s.requests, request); job.State == "" {
		return job, errors.New("there is no leader")
	}
	return job, nil
}

func TestImportPlans(t *testing.T) {
	w, fresh := postgresTopology(), dbimport.Proposal{Summary: "Cut over", Statements: []string{"fence"}}
	prepare := func(f *testSimulator, id string, proposal dbimport.Proposal) *preparedRun {
		return f.prepareWithEvidence(f.observeInput(w, id), id, func(in planner.Input) *planner.Plan {
			request := dbimport.Request{Action: dbimport.Cutover, Database: "shop"}
			return planner.BuildImport(in, planner.Import{Request: request, Proposal: proposal})
		})
	}
	run := func(c *preparedRun, jobs ...archive.Job) ([]dbimport.Request, error) {
		defer c.cancel()
		ports, importer := c.enginePorts(), &scriptedImporter{jobs: jobs}
		ports.Imports = importer
		err := rollout.Run(c.ctx, ports, c.work, c.plan)
		return importer.requests, err
	}
	done := archive.Job{State: archive.Done}
	runScenarios(t, map[string]func(*testSimulator){
		"it outlasts errors and the timeout while it advances": func(f *testSimulator) {
			f.installWithLeader(w)
			jobs := []archive.Job{{}}
			for i := range 1000 {
				jobs = append(jobs, archive.Job{State: archive.Running, Progress: int64(i / 100)})
			}
			c := prepare(f, "run", fresh)
			assert.DeepEqual(f.t, planner.IntendedChanges(c.input, c.plan),
				[]regions.Change{{Kind: "import", Where: "shop", To: "cutover"}})
			requests, err := run(c, append(jobs, done)...)
			assert.NilError(f.t, err)
			assert.Assert(f.t, len(requests) == 1002 && requests[0].ID == "run" && requests[0].StatementsDigest != "")
		},
		"it fails if the job fails or hangs": func(f *testSimulator) {
			f.installWithLeader(w)
			for _, state := range []archive.JobState{archive.Failed, archive.Running} {
				_, err := run(prepare(f, string(state), fresh), archive.Job{State: state})
				assert.Assert(f.t, err != nil)
			}
		},
		"an obstacle refuses it": func(f *testSimulator) {
			f.installWithLeader(w)
			plan := prepare(f, "run", dbimport.Proposal{Summary: "Copy", Obstacles: []dbimport.Obstacle{{Code: "space"}}}).plan
			assert.DeepEqual(f.t, lists.Map(plan.Refusals, func(r planner.Refusal) string { return r.Code }), []string{"import-obstacle"})
			assert.Assert(f.t, len(plan.Steps) == 0 && prepare(f, "again", dbimport.Proposal{}).plan.Empty())
		},
		"only one that continues ignores a pause, also without a region": func(f *testSimulator) {
			f.installWithLeader(w)
			f.loseRegion(w, "west")
			f.pauseDeployment()
			assert.Assert(f.t, slices.ContainsFunc(prepare(f, "paused", fresh).plan.Refusals, func(r planner.Refusal) bool {
				return r.Check == "pause"
			}))
			_, err := run(prepare(f, "continued", dbimport.Proposal{Summary: "Finish", Continues: true}), done)
			assert.NilError(f.t, err)
		},
	})
}

package simulator

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// This file simulates a profile's archive. The repository always responds, and can restore whatever is requested.

const verbArchive = "archive"

// jobDuration is the time of a backup, a restore or a replay.
const jobDuration = 20 * time.Second

// fakeArchive is the state of a database's current generation.
type fakeArchive struct {
	recovery string // the generation of the member list with which the members bootstrapped, unless they were installed
	origin   *archive.Point
	backedUp bool
	// restoreBegun keeps an empty database from being initialised.
	restoreBegun bool
	job          *fakeJob
}

// fakeJob ends with its pod.
type fakeJob struct {
	operation archive.Operation
	pod       *fakePod
	began     time.Time
}

// volumeCopy is the data that a recovery has copied onto a staging volume.
type volumeCopy struct{ position archive.Position }

func simulatedArchive(declared *profiles.Archive) *profiles.Archive {
	if declared == nil {
		return nil
	}
	out := *declared
	out.Run = *simulatedHook(&declared.Run, verbArchive, profiles.PlaceholderRequest)
	return &out
}

type archiveRequest struct {
	archive.Request
	Configuration dbconfig.Desired `json:"configuration"`
}

func parseArchiveRequest(argv []string) (request archiveRequest) {
	_ = json.Unmarshal([]byte(argv[len(argv)-1]), &request) // the engine has encoded it
	return request
}

func (r archiveRequest) isQuery() bool {
	return r.Operation == archive.Status || r.Operation == archive.Inspect
}

// positionOf gives each replica its own position.
func positionOf(id regions.ReplicaID) archive.Position {
	return archive.Position{Timeline: 1, LSN: "0/0", Offset: int64(initialMemberID(id) >> 1)}
}

func (d *fakeDeclared) execArchive(p *fakePod, request archiveRequest) rollout.ExecResult {
	if !request.isQuery() {
		return jsonResult(d.pollJob(p, request))
	}
	var report archive.Report
	if d.initialised && d.isMember(p.dataVolume.member) {
		report = archive.Report{
			Primary: d.leader == p.id, Generation: d.id, Origin: d.archive.origin, Position: new(positionOf(p.id)),
			FailsOver:   d.isMajorityUp(),
			NeedsBackup: request.Configuration.Archive != nil && !d.archive.backedUp,
		}
	}
	return jsonResult(report)
}

func (d *fakeDeclared) pollJob(p *fakePod, request archiveRequest) archive.Job {
	a, isBackup := &d.archive, request.Operation == archive.Backup
	switch {
	case isBackup && d.leader != p.id:
		return archive.Job{State: archive.Failed, Message: "not the primary"}
	case isBackup && a.backedUp:
		return archive.Job{State: archive.Done}
	case !isBackup && d.initialised && a.origin == nil:
		d.sim.reportViolation("a %s was requested in %s, which has a database", request.Operation, p.id)
		return archive.Job{State: archive.Failed, Code: "has-data"}
	case !isBackup && d.initialised:
		return archive.Job{State: archive.Done, Result: *a.origin}
	case a.job == nil || a.job.pod != p || a.job.operation != request.Operation:
		a.job, a.restoreBegun = &fakeJob{request.Operation, p, d.sim.now()}, !isBackup
	}
	if elapsed := d.sim.since(a.job.began); elapsed < jobDuration {
		return archive.Job{State: archive.Running, Progress: int64(elapsed.Seconds())}
	}
	if a.job, a.backedUp = nil, isBackup; !isBackup {
		d.initialiseFromArchive(p, request)
	}
	return d.pollJob(p, request)
}

func (d *fakeDeclared) initialiseFromArchive(p *fakePod, request archiveRequest) {
	d.stored, d.archive.origin = request.Configuration, &archive.Point{Generation: "source", Request: request.Source}
	if request.Operation == archive.Restore {
		d.initialiseDatabase(p.id)
		return
	}
	own := p.dataVolume.copied
	for _, e := range d.members {
		if own == nil || e.volume != nil && e.volume.copied != nil && e.volume.copied.position.Compare(own.position) > 0 {
			d.sim.reportViolation("%s was promoted without the most recent surviving data", p.id)
		}
	}
	d.initialised = true
	for _, e := range d.members {
		if pod := d.runningPodOf(e); pod != nil {
			pod.scheduleReadinessProbe()
		}
	}
}

// beginGeneration discards the previous group when the first survivor of a recovery bootstraps. That group's volumes never start again.
func (d *fakeDeclared) beginGeneration(list *regions.MemberList) {
	if d.profile.Archive == nil || list.Generation == regions.BootstrappingState(nil, nil).Generation ||
		list.Generation == d.archive.recovery {
		return
	}
	d.archive, d.members, d.leader, d.initialised = fakeArchive{recovery: list.Generation}, nil, regions.ReplicaID{}, false
	d.id = declaredClusterID + list.Generation
}

// checkSurvivorsBootstrap checks that a recovery's group gets its own ID, and that no volume of the previous one can start in it.
func (r *simulatedRun) checkSurvivorsBootstrap(list regions.MemberList) {
	hasRun := func(v *fakePV) bool { return v.member != nil }
	if list.Generation == regions.BootstrappingState(nil, nil).Generation || slices.ContainsFunc(namedVolumes(r.sim, r.remaining), hasRun) {
		r.sim.reportViolation("the survivors may bootstrap generation %s, although their previous group may still start", list.Generation)
	}
}

// CopyVolume is two writes, so that a crash can leave the copy incomplete.
func (p workspacesPort) CopyVolume(ctx context.Context, w rollout.Workspace) (report archive.Report, _ error) {
	c := p.sim.clusters[w.Staged.Replica.Cluster]
	var staging *fakePV
	err := p.runCommand(ctx, w, "clear-data", func(*fakeWorkspace) error {
		if staging = c.retainedPVCs[w.Staged.RetainedPVCName()].volume; staging.member != nil {
			p.sim.reportViolation("the data of %s on %s was overwritten after the replica had used it", w.Staged.Replica, staging.name)
		}
		staging.damaged, staging.copied = true, nil
		return nil
	})
	if err != nil {
		return report, err
	}
	err = p.runCommand(ctx, w, "copy-data", func(pod *fakeWorkspace) error {
		source := c.retainedPVCs[pod.Source]
		switch staging.damaged = false; {
		case source == nil:
			return errors.New("the helper pod mounts no source volume")
		case !source.volume.isIntact() || source.volume.member == nil:
			report.Problem = "the volume has no readable data directory"
		default:
			staging.copied = &volumeCopy{positionOf(w.Staged.Replica)}
			report.Generation, report.Position = p.sim.database.id, &staging.copied.position
		}
		return nil
	})
	return report, err
}

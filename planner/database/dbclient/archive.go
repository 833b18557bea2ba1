package dbclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/regions"
)

// ArchiveReports sends a status or inspect request to every running replica. It fails as CompareConfiguration does.
func (c Client) ArchiveReports(ctx context.Context, p profiles.Profile, states []regions.ClusterState, request archive.Request) (
	archive.Reports, error,
) {
	return queryRunning(ctx, c, states, request.Hook(p.Archive, c.Topology), archive.ParseReport)
}

// JobError is the failure of a job itself, as opposed to that of a request for it.
type JobError struct {
	// Code is empty, or has an archive.Hint.
	Code, Message string
}

func (e *JobError) Error() string { return e.Message }

// JobPollInterval is the time between two requests for a job.
const JobPollInterval = time.Second

// PollJob starts or polls a job in a replica. It returns a *JobError if the job has failed.
func (c Client) PollJob(ctx context.Context, p profiles.Profile, pod Pod, request archive.Request) (job archive.Job, err error) {
	stdout, err := c.query(ctx, pod, request.Hook(p.Archive, c.Topology))
	if err == nil {
		job, err = archive.ParseJob(stdout)
	}
	if job.Message = texts.SafeLine(job.Message); archive.Hint(job.Code) == "" {
		job.Code = ""
	}
	if err == nil && job.State == archive.Failed {
		err = &JobError{job.Code, job.Message}
	}
	return job, err
}

// AwaitJob polls a job until it ends, or has not advanced for the timeout. A request that fails is repeated, because the job continues
// without it. report receives what the job is doing.
func (c Client) AwaitJob(ctx context.Context, p profiles.Profile, pod Pod, request archive.Request, timeout time.Duration,
	report func(string),
) (archive.Point, error) {
	progress, advanced := int64(-1), c.Clock.Now()
	for {
		job, err := c.PollJob(ctx, p, pod, request)
		text := job.Message
		switch {
		case errors.As(err, new(*JobError)), err == nil && job.State == archive.Done, err != nil && c.Forbidden != nil && c.Forbidden(err):
			return job.Result, err
		case ctx.Err() != nil:
			return job.Result, context.Cause(ctx)
		case err != nil:
			text = "retrying after an error: " + texts.SafeLine(err.Error())
		case job.Progress != progress:
			progress, advanced = job.Progress, c.Clock.Now()
		}
		if c.Clock.Now().Sub(advanced) > timeout {
			return job.Result, fmt.Errorf("no progress for %s (%s)", timeout, cmp.Or(text, "no message"))
		}
		report(text)
		c.Clock.Wait(ctx, nil, JobPollInterval)
	}
}

// Origin returns the origin that the first responding replica reports, which may be nil. It fails if none responds.
func (c Client) Origin(ctx context.Context, p profiles.Profile) (*archive.Point, error) {
	var errs []error
	for _, r := range regions.WithoutRemovedClusters(c.Topology).MemberReplicas() {
		stdout, err := c.query(ctx, Pod{ID: r.ID}, archive.Request{Operation: archive.Status}.Hook(p.Archive, c.Topology))
		report, invalid := archive.ParseReport(r.ID, stdout)
		if err = cmp.Or(err, invalid); err == nil {
			return report.Origin, nil
		}
		errs = append(errs, err)
	}
	return nil, fmt.Errorf("cannot determine the point that the restore has reached: %w", errors.Join(errs...))
}

package rollout

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dbimport"
)

// Importer runs the profile's import.run in whichever replica is the leader, and passes it the source's Secret.
type Importer interface {
	PollImport(ctx context.Context, request dbimport.Request) (archive.Job, error)
}

// importStep waits for as long as its job advances. After a change of the leader, the job continues there.
type importStep struct{ stepBase }

func newImportAction(b stepBase) stepAction {
	if b.run.Profile.Import == nil || b.step.Payload.Import == nil {
		return nil
	}
	return importStep{b}
}

func (s importStep) performStep(ctx context.Context) error {
	if err := s.journalIntent(ctx, s.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	request, advanced := s.step.Payload.Import.Request, false
	request.ID = s.run.Run
	var last archive.Job
	spec := waitSpec{
		timeout: s.waitTimeout(), pollInterval: dbclient.JobPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			job, err := s.run.Imports.PollImport(ctx, request)
			switch {
			case errors.Is(err, ErrForbidden):
				return nil, err
			case err != nil: // the job does not depend on the connection
				return []string{"the leader (retrying after an error: " + texts.SafeLine(err.Error()) + ")"}, nil
			}
			advanced, last = advanced || job.Progress != last.Progress, job
			if job.State == archive.Running {
				return []string{"the import: " + texts.SafeLine(job.Message)}, nil
			}
			return nil, nil
		},
	}
	err := s.pollWhileAdvancing(ctx, spec, &advanced)
	if err == nil && last.State == archive.Failed {
		err = errors.New(texts.SafeLine(last.Message))
	}
	if err != nil {
		return hintedError{err, fmt.Sprintf("run `quorate import status %s` for the next step", texts.SafeValue(request.Database))}
	}
	for line := range strings.Lines(last.Message) {
		s.emitNote(texts.SafeLine(strings.TrimSuffix(line, "\n")))
	}
	return s.journalWrite("database", "")
}

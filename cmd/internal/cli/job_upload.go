package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// A pod with an uploader runs `quorate job` before and after it. The kubelet starts a container only if the previous one has succeeded, so
// the first two leave their outcomes in files, and the last one records them (kustomize/schedules/workloads.tmpl).
const (
	stageRun, stageRecord = "run", "record"

	snapshotFile, reportFile = "/output/snapshot.db", "/output/report"
	receiptFile, outcomeFile = "/tmp/receipt.json", "/tmp/outcome.json"
	// uploadResultFile has the uploader's error, or nothing. It is missing if there was nothing to upload.
	uploadResultFile = "/uploader/.quorate-upload"
)

func (c *jobCmd) leaveForUpload(o jobOutcome, workErr error) error {
	if err := c.saveFinalReport(workErr); err != nil && workErr == nil {
		o = o.with(err)
	}
	c.reports = reportFiles{} // or the process would save it again, with its own exit code
	text, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return os.WriteFile(outcomeFile, text, 0o600)
}

func (c *jobCmd) finishAfterUpload(ctx context.Context) error {
	var o jobOutcome
	text, err := os.ReadFile(outcomeFile)
	if errors.Is(err, fs.ErrNotExist) { // another cluster has won the period
		return nil
	}
	if err = errors.Join(err, json.Unmarshal(text, &o)); err != nil {
		return err
	}
	if o.Record.Result == regions.JobSucceeded {
		o = o.with(c.recordUpload(ctx))
	}
	return c.finish(ctx, o)
}

func (c *jobCmd) recordUpload(ctx context.Context) error {
	problem, err := os.ReadFile(uploadResultFile)
	switch {
	case err != nil:
		return fmt.Errorf("the uploader did not run: %w", err)
	case len(problem) > 0:
		return withFallbackHint(errors.New("the uploader failed: "+texts.SafeLine(string(problem))),
			"read the log of the container \"upload\"")
	case c.session.Job.Task == schedules.Backup:
		_, err = c.session.RecordBackup(ctx, receiptFile)
	}
	return err
}

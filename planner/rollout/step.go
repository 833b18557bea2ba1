package rollout

import (
	"context"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
)

// stepBase is embedded by every stepAction, and provides defaults for its optional methods.
type stepBase struct {
	*execution
	step planner.Step
}

func (stepBase) satisfied(context.Context) (bool, string) { return false, "" }

// intend journals the next action, and the resource versions that it is based on.
func (b stepBase) intend(detail string, seen view) error {
	b.told.begun(b.step.ID)
	return b.Journal.Append(journal.Entry{
		Event: journal.StepIntended, Step: b.step.ID, Kind: string(b.step.Kind),
		Cluster: b.step.Cluster, Detail: detail, Seen: seen.versions(),
	})
}

// wrote journals a write that a cluster acknowledged.
func (b stepBase) wrote(object, resourceVersion string) error {
	return b.Journal.Append(journal.Entry{
		Event: journal.StepWrote, Step: b.step.ID, Kind: string(b.step.Kind),
		Cluster: b.step.Cluster, Object: object, ResourceVersion: resourceVersion,
	})
}

func (stepBase) verify(context.Context) error { return nil }

// timeout returns the step's own timeout, or else the topology's.
func (b stepBase) timeout() time.Duration {
	if within, err := time.ParseDuration(b.step.Payload.Within); err == nil {
		return within
	}
	return b.execution.timeout()
}

func (b stepBase) waits() waits       { return waits{b} }
func (b stepBase) database() database { return database{b} }
func (b stepBase) names() names       { return names{b} }
func (b stepBase) quorum() quorum     { return quorum{b} }
func (b stepBase) pools() pools       { return pools{b} }

package rollout

import (
	"context"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout/journal"
)

// stepBase is embedded by every stepAction, and provides defaults for its optional methods.
type stepBase struct {
	// run is not embedded, because the compiler would generate a wrapper for each of its methods in each step type.
	run  *planExecution
	step planner.Step
}

func (stepBase) isAlreadyDone(context.Context) (bool, string) { return false, "" }

// journalIntent journals the next action, and the resource versions that it is based on. It first runs the step's safety checks, unless
// they have just passed.
func (b stepBase) journalIntent(ctx context.Context, detail string, seen clusterSnapshot) error {
	if err := b.requirePermit(ctx); err != nil {
		return err
	}
	b.run.history.waitForStepRecorded(b.step.ID)
	return b.run.Journal.Append(journal.Entry{
		Event: journal.StepIntended, Step: b.step.ID, Kind: string(b.step.Kind),
		Cluster: b.step.Cluster, Detail: detail, Seen: seen.resourceVersions(),
	})
}

// journalWrite journals a write that a cluster acknowledged.
func (b stepBase) journalWrite(object, resourceVersion string) error {
	b.settlePermit()
	return b.run.Journal.Append(journal.Entry{
		Event: journal.StepWrote, Step: b.step.ID, Kind: string(b.step.Kind),
		Cluster: b.step.Cluster, Object: object, ResourceVersion: resourceVersion,
	})
}

func (stepBase) verifyStep(context.Context) error { return nil }

// emitNote emits an [EventNote] for the step.
func (b stepBase) emitNote(message string) {
	b.run.emitEvent(b.run.newStepEvent(EventNote, b.step, message))
}

// waitTimeout returns the step's own timeout, or else the topology's.
func (b stepBase) waitTimeout() time.Duration {
	if within, err := time.ParseDuration(b.step.Payload.Within); err == nil {
		return within
	}
	return b.run.waitTimeout()
}

func (b stepBase) waiter() waiter                       { return waiter{b} }
func (b stepBase) databaseClient() databaseClient       { return databaseClient{b} }
func (b stepBase) dnsChecker() dnsChecker               { return dnsChecker{b} }
func (b stepBase) quorumChecker() quorumChecker         { return quorumChecker{b} }
func (b stepBase) statefulSetClient() statefulSetClient { return statefulSetClient{b} }

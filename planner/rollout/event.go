package rollout

import (
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// EventType is the kind of an event.
type EventType string

// The types of events that a run emits.
const (
	EventRunStart  EventType = "run_start"
	EventStepStart EventType = "step_start"
	EventStepWait  EventType = "step_wait" // what a step waits for; sent on every change and every 30 s
	EventStepDone  EventType = "step_done"
	EventStepSkip  EventType = "step_skip" // the step was already done
	EventStepFail  EventType = "step_fail"
	EventFault     EventType = "fault" // replicas are deliberately disrupted from now on
	EventNote      EventType = "note"
	EventHealth    EventType = "health" // the health of the replicas has changed
	EventRunEnd    EventType = "run_end"
)

// Event reports the progress of a run.
type Event struct {
	Time    time.Time          `json:"time"`
	Type    EventType          `json:"type"`
	Run     string             `json:"run"`
	Step    string             `json:"step,omitempty"`
	Kind    string             `json:"kind,omitempty"`
	Cluster string             `json:"cluster,omitempty"`
	Number  int                `json:"number,omitempty"` // the step's position, from 1
	Total   int                `json:"total,omitempty"`
	Message string             `json:"message,omitempty"`
	Elapsed time.Duration      `json:"elapsed_ns,omitempty"` // since the step began or, for run_end, the run
	Health  *Health            `json:"health,omitempty"`     // set for health events
	Awaits  planner.WaitReason `json:"awaits,omitempty"`     // set for a step_wait on a user or a maintenance window
	// Code identifies a note that is a warning, or the end of a restore that has stopped at a gap.
	Code string `json:"code,omitempty"`
	// Checks is set for the run_end of a run that a repeated safety check stopped.
	Checks *planner.CheckResult `json:"checks,omitempty"`
	// Until is when a step_wait for an unreachable cluster times out and stops the run.
	Until time.Time `json:"until,omitzero"`
	// CanContinueWithout reports whether re-running the command now would continue without that cluster.
	CanContinueWithout bool `json:"without,omitempty"`
}

// Health is the status of all replicas at one moment, according to their pods. It is informational: no step depends on it.
type Health struct {
	Replicas       []ReplicaHealth        `json:"replicas"`         // including those being removed, in rollout order
	Unreachable    []string               `json:"silent,omitempty"` // unreachable clusters, sorted
	FaultTolerance regions.FaultTolerance `json:"exposure"`         // the current fault tolerance
	// IsUnknown means that the fault tolerance is unknown. FaultTolerance is then based only on readiness, which the database has not
	// confirmed.
	IsUnknown bool `json:"unsure,omitempty"`
	// HealthCheckFailed means that IsUnknown is set because the last database health check failed or got no response.
	HealthCheckFailed bool `json:"health_check_failed,omitempty"`
}

// ReplicaHealth is the status of one replica.
type ReplicaHealth struct {
	ID     regions.ReplicaID `json:"id"`
	Region string            `json:"region"`
	State  ReplicaState      `json:"state"`
	// Updated reports whether the pod runs the newest template of its StatefulSet.
	Updated bool   `json:"updated"`
	Why     string `json:"why,omitempty"` // why it does not serve
}

// ReplicaState summarises the status of a replica.
type ReplicaState string

// The states of a replica.
const (
	ReplicaServing     ReplicaState = "serving"
	ReplicaStarting    ReplicaState = "starting" // its pod exists but is not ready yet
	ReplicaStopping    ReplicaState = "stopping" // its pod is terminating
	ReplicaLeaving     ReplicaState = "leaving"  // the run is removing it; it may still be ready
	ReplicaFailing     ReplicaState = "failing"  // its pod cannot start
	ReplicaAbsent      ReplicaState = "absent"   // it has no pod
	ReplicaUnreachable ReplicaState = "unseen"   // its cluster is unreachable
)

// defaultHeartbeat is how often a wait repeats its message unless RunConfig.Heartbeat is set.
const defaultHeartbeat = 30 * time.Second

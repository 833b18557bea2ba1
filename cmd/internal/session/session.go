// Package session implements what all commands share: it loads the topology, connects to its clusters, observes them and runs plans.
// Flags, messages and exit codes belong to the commands.
//
// Start with [Session.LoadAndObserve] in observed.go and [Session.RunPlan] in run.go. port.go adapts the Kubernetes clients to the engine.
package session

import (
	"io"
	"log/slog"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/ownership"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// Session holds the settings and the external dependencies of one invocation.
type Session struct {
	skipsPreflight bool
	// SkipsRepositoryCheck skips the steps that test the backup repository.
	SkipsRepositoryCheck bool
	// connect replaces the kubeconfig in the eviction webhook.
	connect func(contexts map[string]string, options kube.Options) (map[string]*kube.Cluster, error)

	File       string   // the topology file
	AlsoRead   []string // directories outside the git work tree that may hold referenced files
	Kubeconfig string   // empty means kubectl's default
	StateDir   string   // for run journals; empty means the XDG state directory
	Command    string   // such as "quorate apply"; shown to others while the run holds the lock
	Version    string   // quorate's version
	Narration  io.Writer
	Log        *slog.Logger
	Env        func(string) string
	Now        Clock
	Random     io.Reader
	Interrupts *InterruptDispatcher
	Notify     NotifyConfig
	// Terminal is standard error if that is a terminal, and otherwise nil. Only it receives the logs of failing containers.
	Terminal io.Writer
	// DryRun makes Pause, Approve and Unlock report what they would write, without writing.
	DryRun bool
	// Monitor is set only by `quorate monitor`.
	Monitor *MonitorAccess
	// Job is set only in a pod of a schedule or the monitor.
	Job *Job
	// CheckTopology, if set, finds further errors in a valid topology file.
	CheckTopology func(*regions.Topology) regions.Problems
	// Owner is set only if the command acts for a Terraform state.
	Owner *ownership.Claim
	// PlanOptions is the part of a plan's input that comes from the command line.
	PlanOptions planner.Input
	// StatusTimeouts is set only by commands that report a status. Plans and runs must not treat a slow cluster as unreachable.
	StatusTimeouts *StatusTimeouts
}

// Clock returns the current time.
type Clock = func() time.Time

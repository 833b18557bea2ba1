package session

import (
	"context"

	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
)

// AskRoom finds out how full the database's disks are, if it replaces missing copies of its data by itself.
func (w *Clusters) AskRoom(ctx context.Context, observed []planner.Observation) {
	hook := w.Input(observed).Commands().Hooks.Stores
	if hook == nil {
		return
	}
	stdout, err := w.askAnyReplica(ctx, observed, hook.Show)
	if err == nil {
		w.Given.Room.Disks, err = answers.ReadDisks(*hook, stdout)
	}
	if err != nil {
		w.Given.Room.Problem = err.Error()
	}
}

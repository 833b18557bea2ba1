package rollout

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// replicationStep raises the default replication factor to what the survival goal assumes. It keeps a higher value, and the user's rules
// for specific data. The next health check waits for the replication.
type replicationStep struct{ stepBase }

func replicationAction(base stepBase) action {
	if base.Profile.Hooks.Replication == nil {
		return nil
	}
	return replicationStep{base}
}

func (r replicationStep) satisfied(ctx context.Context) (bool, string) {
	voters, _, err := r.voters(ctx)
	if err != nil || voters < r.step.Payload.Voters {
		return false, ""
	}
	return true, fmt.Sprintf("%s already has replication factor %d", r.Profile.Hooks.Replication.Default, voters)
}

// voters returns the default number of voters. If the query fails, missing says what to wait for.
func (r replicationStep) voters(ctx context.Context) (voters int, missing string, err error) {
	how := r.Profile.Hooks.Replication
	stdout, err := r.database().ask(ctx, r.observeAll(ctx, r.clusters()), how.Show)
	var rules []regions.Replication
	if err == nil {
		rules, err = answers.ReadReplication(*how, stdout)
	}
	if err != nil {
		return 0, fmt.Sprintf("the database to report its replication factor (%v)", err), err
	}
	return regions.VotersOf(rules, how.Default), "", nil
}

func (r replicationStep) perform(ctx context.Context) error {
	v := r.observeAll(ctx, r.clusters())
	if err := r.intend(r.step.Summary, v); err != nil {
		return err
	}
	r.learnCopies(v, false) // the data is under-replicated from now on
	return r.database().change(ctx, v, r.Profile.Hooks.Replication.Set, strconv.Itoa(r.step.Payload.Voters))
}

func (r replicationStep) verify(ctx context.Context) error {
	return r.waits().poll(ctx, wait{
		clusters: r.clusters(), deadline: r.timeout(), recheck: time.Second,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			voters, missing, err := r.voters(ctx)
			switch {
			case err != nil:
				return []string{missing}, nil
			case voters < r.step.Payload.Voters:
				return []string{fmt.Sprintf("%s to have replication factor %d (currently %d)", r.Profile.Hooks.Replication.Default,
					r.step.Payload.Voters, voters)}, nil
			}
			return nil, nil
		},
	})
}

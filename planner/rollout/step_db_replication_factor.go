package rollout

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// setReplicationFactorStep raises the default replication factor to what the survival goal assumes. It keeps a higher value, and the
// user's rules for specific data. The next health check waits for the replication.
type setReplicationFactorStep struct{ stepBase }

func newReplicationAction(base stepBase) stepAction {
	if base.run.Profile.Hooks.Replication == nil {
		return nil
	}
	return setReplicationFactorStep{base}
}

func (r setReplicationFactorStep) isAlreadyDone(ctx context.Context) (bool, string) {
	voters, _, err := r.queryReplicationFactor(ctx)
	if err != nil || voters < r.step.Payload.Voters {
		return false, ""
	}
	return true, fmt.Sprintf("%s already has replication factor %d", r.run.Profile.Hooks.Replication.Default, voters)
}

// queryReplicationFactor returns the default number of voters. If the query fails, missing says what to wait for.
func (r setReplicationFactorStep) queryReplicationFactor(ctx context.Context) (voters int, missing string, err error) {
	config := r.run.Profile.Hooks.Replication
	stdout, err := r.databaseClient().readAndRunQueryHook(ctx, config.Show)
	var rules []regions.ReplicationRule
	if err == nil {
		rules, err = dboutput.ReadReplication(*config, stdout)
	}
	if err != nil {
		return 0, fmt.Sprintf("the database to report its replication factor (retrying after an error: %v)", err), err
	}
	return regions.VotersOfRule(rules, config.Default), "", nil
}

func (r setReplicationFactorStep) performStep(ctx context.Context) error {
	v, err := r.waitForRead(ctx, r.run.activeClusters())
	if err != nil {
		return err
	}
	if err := r.journalIntent(ctx, r.step.Summary, v); err != nil {
		return err
	}
	r.run.recordReplicationStatus(v, false) // the data is under-replicated from now on
	return r.databaseClient().runMutatingHook(ctx, v, r.run.Profile.Hooks.Replication.Set, strconv.Itoa(r.step.Payload.Voters))
}

func (r setReplicationFactorStep) verifyStep(ctx context.Context) error {
	return r.waiter().pollUntil(ctx, waitSpec{
		clusters: r.run.activeClusters(), timeout: r.waitTimeout(), pollInterval: time.Second,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			voters, missing, err := r.queryReplicationFactor(ctx)
			switch {
			case err != nil:
				return []string{missing}, nil
			case voters < r.step.Payload.Voters:
				return []string{fmt.Sprintf("%s to have replication factor %d (currently %d)", r.run.Profile.Hooks.Replication.Default,
					r.step.Payload.Voters, voters)}, nil
			}
			return nil, nil
		},
	})
}

package rollout

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/accounts"
)

// AccountStore reads and writes the connection Secrets, and runs the profile's configuration.accounts.run in the leader.
type AccountStore interface{ accounts.Store }

// accountsStep decides again what to change, because a leader may exist only now.
type accountsStep struct{ stepBase }

func newAccountsAction(b stepBase) stepAction {
	if b.run.Profile.Configuration.AccountRules() == nil {
		return nil
	}
	return accountsStep{b}
}

// observe waits for a leader, unless the step needs only the Secrets.
func (s accountsStep) observe(ctx context.Context) (observed *accounts.Observation, err error) {
	read := accounts.Observe
	if s.step.Payload.Trust {
		read = accounts.ObserveSecrets
	}
	err = s.waiter().pollUntil(ctx, waitSpec{
		timeout: s.waitTimeout(), pollInterval: configurationPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := s.run.observeAll(ctx, s.run.plan.ReachableClusters())
			if err != nil {
				return nil, err
			}
			observed, err = read(ctx, s.run.Accounts, accounts.Deployment{
				Topology: s.run.Topology, Desired: s.run.Desired, States: seen.sortedStates(), KeepsExisting: s.step.Payload.KeepsExisting,
			})
			if err == nil || errors.Is(err, ErrForbidden) {
				return nil, err
			}
			return []string{"the roles and their Secrets (retrying after an error: " + texts.SafeLine(err.Error()) + ")"}, nil
		},
	})
	return observed, err
}

func (s accountsStep) performStep(ctx context.Context) error {
	observed, err := s.observe(ctx)
	if err != nil {
		return err
	}
	apply := observed.UpdateTrust
	if !s.step.Payload.Trust {
		decision := observed.Decide(accounts.Rotation{Role: s.step.Payload.Role, Again: s.step.Payload.IsRequested})
		if err := s.checkDecision(decision.Summary); err != nil {
			return err
		}
		apply = func(ctx context.Context, store accounts.Store) error {
			return decision.Apply(ctx, store, s.run.Secrets.RandomValue)
		}
	}
	if err := s.journalIntent(ctx, s.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	if err := apply(ctx, s.run.Accounts); err != nil {
		return err
	}
	return s.journalWrite("Secret/"+strings.Join(s.run.Topology.ConnectionSecretNames(), ","), "")
}

func (s accountsStep) checkDecision(d accounts.Summary) error {
	if len(d.Problems) > 0 {
		return fmt.Errorf("cannot update the databases and roles: %s. Correct that, then re-run the command",
			texts.SafeLine(strings.Join(d.Problems, "; ")))
	}
	if unapproved := s.run.plan.UnapprovedAccounts(s.step, d.Changes); unapproved != "" {
		return stalePlanError(unapproved)
	}
	if s.step.Payload.Provisional { // the plan could show none of this
		for _, role := range d.LockedOut {
			d.Notes = append(d.Notes, "warning: no Secret has the password of role "+role+". Run `quorate password rotate`")
		}
		for _, note := range append(lists.Map(d.Changes, accounts.Describe), d.Notes...) {
			s.emitNote(texts.SafeLine(note))
		}
	}
	return nil
}

// verifyStep reads everything again, so that a Secret whose password the database does not accept fails the run.
func (s accountsStep) verifyStep(ctx context.Context) error {
	observed, err := s.observe(ctx)
	if err != nil {
		return err
	}
	if observed.IsTrustOutdated() || !s.step.Payload.Trust && !observed.Decide(accounts.Rotation{}).IsEmpty() {
		return errors.New("a role, a database or a connection Secret differs again right after its update. Stop whatever else changes " +
			"it, then run `quorate apply`")
	}
	return nil
}

type lockCheckedAccounts struct {
	accounts.Reader
	lockCheckedPorts
}

func (l lockCheckedAccounts) WriteConnectionSecret(ctx context.Context, cluster, name string, data map[string]string) error {
	return l.write(func() error { return l.ports.Accounts.WriteConnectionSecret(ctx, cluster, name, data) })
}

func (l lockCheckedAccounts) ApplyAccounts(ctx context.Context, request accounts.Request) error {
	return l.write(func() error { return l.ports.Accounts.ApplyAccounts(ctx, request) })
}

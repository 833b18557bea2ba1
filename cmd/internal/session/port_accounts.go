package session

import (
	"context"
	"encoding/json"
	"fmt"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/accounts"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// accountsPort implements accounts.Store.
type accountsPort struct{ w *Clusters }

func (d *Deployment) passwordSecrets() []string {
	names := lists.Map(d.Topology.Spec.Roles, func(r regions.DeclaredRole) string { return r.PasswordSecret })
	return lists.Filter(names, func(name string) bool { return name != "" })
}

func markForbidden(err error) error {
	if isForbidden(err) {
		return fmt.Errorf("%w: %w", rollout.ErrForbidden, err)
	}
	return err
}

func (p accountsPort) ReadNamedSecret(ctx context.Context, cluster, name string) (map[string]string, error) {
	c, scope := p.w.clientAndScope(cluster)
	data, err := c.ReadSecretData(ctx, scope, name)
	return data, markForbidden(err)
}

func (p accountsPort) WriteConnectionSecret(ctx context.Context, cluster, name string, data map[string]string) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.StoreSecretData(ctx, scope, name, data))
}

func (p accountsPort) ApplyAccounts(ctx context.Context, request accounts.Request) error {
	report, err := p.CompareAccounts(ctx, request)
	if err == nil && len(report.Problems) > 0 {
		err = fmt.Errorf("%s. Correct that, then re-run the command", texts.SafeLine(report.Problems[0]))
	}
	return err
}

func (p accountsPort) CompareAccounts(ctx context.Context, request accounts.Request) (accounts.Report, error) {
	leader, err := p.w.findLeader(ctx)
	if err != nil {
		return accounts.Report{}, markForbidden(err)
	}
	hook := p.w.Profile.Configuration.Accounts.Run
	ctx, cancel := context.WithTimeout(ctx, hook.TimeoutDuration())
	defer cancel()
	line, _ := json.Marshal(request) // strings and numbers always encode
	stdout, err := p.w.execWithInput(ctx, leader, hook.Command("", p.w.Profile.SeedPort), line, "the command for spec.roles")
	if err != nil {
		return accounts.Report{}, markForbidden(err)
	}
	return accounts.ParseReport(stdout)
}

package simulator

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/planner/database/accounts"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/regions"
)

// fakeAccounts are the databases and roles of a simulated database.
type fakeAccounts struct {
	definitions map[string]string // by "role NAME" or "database NAME"
	verifiers   map[string]string
}

// accountsReader is for a caller that holds f.mu.
type accountsReader struct{ sim *Simulator }

func (r accountsReader) ReadNamedSecret(_ context.Context, cluster, name string) (map[string]string, error) {
	isSupplied := slices.ContainsFunc(r.sim.topology.Spec.Roles, func(d regions.DeclaredRole) bool { return d.PasswordSecret == name })
	for _, c := range r.sim.clusters {
		isSupplied = isSupplied && c.namedSecrets[name] == nil
	}
	if isSupplied { // a rehearsal assumes that the user's Secret exists
		return map[string]string{accounts.KeyPassword: "simulated"}, nil
	}
	return maps.Clone(r.sim.clusters[cluster].namedSecrets[name]), nil
}

func (r accountsReader) CompareAccounts(_ context.Context, request accounts.Request) (accounts.Report, error) {
	d := r.sim.declaredDatabase()
	if d == nil || !d.initialised || d.leader.Cluster == "" || r.sim.clusters[d.leader.Cluster].apiUnreachable {
		return accounts.Report{}, errors.New("no replica is the leader")
	}
	if d.accounts.definitions == nil {
		d.accounts = fakeAccounts{map[string]string{}, map[string]string{}}
	}
	report := accounts.Report{Verifiers: maps.Clone(d.accounts.verifiers)}
	compare := func(name, definition string) {
		if before := d.accounts.definitions[name]; before != definition {
			report.Changes = append(report.Changes, dbconfig.Change{Name: name, Before: before, After: definition})
		}
		if request.Apply {
			d.accounts.definitions[name] = definition
		}
	}
	for _, role := range request.Roles {
		compare("role "+role.Name, strings.Join(append([]string{"LOGIN"}, role.MemberOf...), ", "))
		if role.ConnectionLimit != nil {
			compare("role "+role.Name+": connection limit", strconv.Itoa(*role.ConnectionLimit))
		}
	}
	for _, database := range request.Databases {
		compare("database "+database.Name, strings.Join(append([]string{"owned by " + database.Owner}, database.Extensions...), ", "))
	}
	maps.Copy(d.accounts.verifiers, request.Verifiers)
	return report, nil
}

type accountsPort struct{ *simulatedRun }

func (p accountsPort) ReadNamedSecret(ctx context.Context, cluster, name string) (map[string]string, error) {
	p.sim.mu.Lock()
	defer p.sim.mu.Unlock()
	if c := p.sim.clusters[cluster]; p.crashed || c.apiUnreachable {
		return nil, c.newUnreachableError()
	}
	return accountsReader{p.sim}.ReadNamedSecret(ctx, cluster, name)
}

func (p accountsPort) CompareAccounts(ctx context.Context, request accounts.Request) (accounts.Report, error) {
	p.sim.mu.Lock()
	defer p.sim.mu.Unlock()
	return accountsReader{p.sim}.CompareAccounts(ctx, request)
}

func (p accountsPort) WriteConnectionSecret(ctx context.Context, cluster, name string, data map[string]string) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "connection secret", func() error {
		p.checkLockAndIntent(cluster, "connection secret")
		if c.namedSecrets == nil {
			c.namedSecrets = map[string]map[string]string{}
		}
		c.namedSecrets[name] = maps.Clone(data)
		return nil
	})
}

func (p accountsPort) ApplyAccounts(ctx context.Context, request accounts.Request) error {
	p.sim.mu.Lock()
	leader := p.sim.clusters[p.sim.declaredDatabase().leader.Cluster]
	p.sim.mu.Unlock()
	if leader == nil {
		return errors.New("no replica is the leader")
	}
	return p.sendWrite(ctx, leader, "accounts", func() error {
		p.checkLockAndIntent(leader.name, "accounts")
		_, err := accountsReader{p.sim}.CompareAccounts(ctx, request)
		return err
	})
}

package profiles

import (
	"errors"
	"testing"

	"gotest.tools/v3/assert"
)

func TestValidateLeaderKeys(t *testing.T) {
	query, tables := &LeadershipTransfer{}, &HealthCheck{Tables: []HealthTable{{RunOn: RunOnEveryReplica}, {RunOn: RunOnLeader}}}
	audit := &WriteLossAudit{RunOn: RunOnLeader}
	for _, c := range []struct {
		hooks  Hooks
		client *Client
		want   string
	}{
		{Hooks{}, nil, ""},
		{
			Hooks{LeadershipTransfer: query, HealthCheck: tables, WriteAudit: audit},
			&Client{RunOn: RunOnLeader, ConnectionString: "db://{endpoints}/${X}"}, "",
		},
		{Hooks{HealthCheck: tables}, nil, `hooks.healthCheck.tables[1].runOn: "leader" requires`},
		{Hooks{WriteAudit: audit}, nil, `hooks.writeAudit.runOn: "leader" requires`},
		{Hooks{}, &Client{RunOn: RunOnLeader}, `client.runOn: "leader" requires`},
		{Hooks{LeadershipTransfer: query}, &Client{RunOn: RunOnEveryReplica}, `client.runOn: "everyReplica" is not`},
		{Hooks{}, &Client{ConnectionString: "db://localhost"}, "client.connectionString: must contain"},
		{Hooks{}, &Client{ConnectionString: "db://{endpoints}/{host}"}, "client.connectionString: must contain"},
		{Hooks{}, &Client{ConnectionString: "db://{endpoints}\x1b[2J"}, "client.connectionString: must be one line"},
	} {
		if err := errors.Join(c.hooks.validateLeaderKeys(c.client)...); c.want == "" {
			assert.NilError(t, err)
		} else {
			assert.ErrorContains(t, err, c.want)
		}
	}
}

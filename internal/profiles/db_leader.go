package profiles

import "fmt"

// validateLeaderKeys checks the runOn keys against the leader query, and the client's connection string.
func (h Hooks) validateLeaderKeys(client *Client) []error {
	var errs []error
	check := func(fieldPath, runOn string) {
		switch {
		case runOn == "":
		case runOn != RunOnLeader:
			errs = append(errs, fmt.Errorf("%s.runOn: %q is not %q, the only allowed value", fieldPath, runOn, RunOnLeader))
		case h.LeadershipTransfer == nil:
			errs = append(errs, fmt.Errorf("%s.runOn: %q requires hooks.leadershipTransfer.query", fieldPath, RunOnLeader))
		}
	}
	if h.HealthCheck != nil {
		for i, t := range h.HealthCheck.Tables {
			if t.RunsOnLeader() {
				check(fmt.Sprintf("hooks.healthCheck.tables[%d]", i), t.RunOn)
			}
		}
	}
	if h.WriteAudit != nil {
		check("hooks.writeAudit", h.WriteAudit.RunOn)
	}
	if client != nil {
		check("client", client.RunOn)
		errs = append(append(errs, client.validateConnectionString()...), client.validateInput()...)
	}
	return errs
}

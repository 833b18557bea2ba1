package dboutput_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner/database/dboutput"
)

// The NOSPACE alarm passes only if quota alarms are tolerated. Any other error still fails.
func TestHealthCheckAllowingQuotaAlarm(t *testing.T) {
	p, err := kustomize.LoadProfile("etcd")
	assert.NilError(t, err)
	gate := *p.Hooks.HealthCheck
	gate.Tables = []profiles.HealthTable{gate.Tables[0], gate.Tables[2]}
	hosts := []string{"store-0.use1.store.internal", "store-0.usw1.store.internal", "store-0.euw1.store.internal"}
	for version, alarms := range map[string]string{"v3.6.16": "NOSPACE ", "v3.7.3": "NOSPACE NOSPACE NOSPACE "} {
		states, err := os.ReadFile("testdata/etcd/sizes-" + version + "-full.json")
		assert.NilError(t, err)
		var rows []string
		for _, host := range hosts {
			rows = append(rows,
				fmt.Sprintf(`{"endpoint":"http://%s:2379","health":false,"took":"5ms","error":"Active Alarm(s): %s"}`, host, alarms))
		}
		passes := func(gate profiles.HealthCheck, exitCode int, old, new string) bool {
			return len(dboutput.EvaluateHealth(gate, p.SeedPort, []dboutput.HealthResponse{{Cluster: "use1", Outputs: []dboutput.Output{
				{Stdout: strings.Replace("["+strings.Join(rows, ",")+"]", old, new, 1), ExitCode: exitCode},
				{Stdout: strings.Replace(string(states), old, new, 1)},
			}}}, hosts)) == 0
		}
		assert.Assert(t, passes(gate.AllowingQuotaAlarm(), 1, "", ""), version)
		assert.Assert(t, !passes(gate, 1, "", ""), version)
		assert.Assert(t, !passes(gate.AllowingQuotaAlarm(), 137, "", ""), version)
		for old, new := range map[string]string{
			"Active Alarm(s): ":            "Active Alarm(s): CORRUPT ",
			"Active Alarm(s): " + alarms:   "context deadline exceeded",
			`"errors":[`:                   `"errors":["etcdserver: no leader",`,
			`"],"dbSizeInUse"`:             `","memberID:1 alarm:CORRUPT "],"dbSizeInUse"`,
			`"leader":1598137960052405614`: `"leader":`,
		} {
			assert.Assert(t, !passes(gate.AllowingQuotaAlarm(), 1, old, new), "%s: %s", version, new)
		}
	}
}

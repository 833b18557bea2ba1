package cli

import (
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/spf13/viper"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// fakeCockroachQueries answers the queries for the replication rules and the placement, and fails each if its result is "". The health
// check always fails, which a survival check reports only if it has no other reason.
func fakeCockroachQueries(voters, singleRegionRanges string) func([]string) (string, bool) {
	return func(argv []string) (string, bool) {
		switch line := strings.Join(argv, " "); {
		case strings.Contains(line, "SHOW ZONE CONFIGURATIONS"):
			const header = "target,raw_config_sql\n"
			return header + "RANGE default,ALTER RANGE default CONFIGURE ZONE USING num_replicas = " + voters + "\n", voters != ""
		case strings.Contains(line, "ranges_no_leases"):
			return "ranges\n" + singleRegionRanges + "\n", singleRegionRanges != ""
		}
		return "", false
	}
}

// The monitor and `quorate status` share collectStatus.
func TestRegionToleranceNeedsReplicationRulesAndPlacement(t *testing.T) {
	t.Parallel()
	topology := strings.NewReplacer("profile: etcd", "profile: cockroachdb", "gcr.io/etcd-development/etcd:v3.7.3",
		"cockroachdb/cockroach:v25.4.0", "  membership: static\n", "").Replace(threeEtcdMembers) +
		"  survive: {failure: region, whileUpdating: none, voters: 3}\n"
	for name, tt := range map[string]struct {
		voters, ranges  string
		readinessOnly   bool
		check           string
		missing         evidence.Kind
		toleratesRegion bool
	}{
		"both are known":              {"3", "0", false, "unknown health-check-failed", "", true},
		"ranges depend on one region": {"3", "12", false, "not-met low-fault-tolerance", "", false},
		"the placement query fails":   {"3", "", false, "unknown placement-unknown", evidence.Placement, false},
		"the replication query fails": {"", "0", false, "unknown replication-unknown", evidence.Replication, false},
		"queries are disabled":        {"", "", true, "unknown database-not-queried", "", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			member := etcdAPIServer{runCommand: fakeCockroachQueries(tt.voters, tt.ranges)}
			a := &app{
				process: &process{env: func(string) string { return "" }, now: time.Now, err: io.Discard},
				log:     slog.New(slog.DiscardHandler), settings: viper.New(),
			}
			a.settings.Set("file", writeTempFile(t, "topology.yaml", topology))
			kubeconfig := startEtcdClusters(t, member, func(string, http.ResponseWriter, *http.Request) bool { return false })
			a.settings.Set("kubeconfig", kubeconfig)
			o := monitorOptions{timeout: time.Hour}
			o.access.QueryDatabase = !tt.readinessOnly
			a.session = a.newSession("quorate monitor")
			a.session.Monitor = &o.access
			snapshot, err := monitorCmd{a}.collectSnapshot(t.Context(), o)
			assert.NilError(t, err)
			check := snapshot.Status.CheckSurvival()
			assert.Equal(t, string(check.Result)+" "+check.Reason, tt.check, check.Message)
			assert.Equal(t, snapshot.Status.MissingEvidence, tt.missing)
			assert.Equal(t, snapshot.Status.FaultTolerance.Survives[regions.FailureRegion], tt.toleratesRegion)
		})
	}
}

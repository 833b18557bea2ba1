package rollout

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// observeAll returns no state without its error. This test keeps code from discarding that error, or from reading around it unnoticed.
func TestPartialReadsAreListed(t *testing.T) {
	t.Parallel()
	reasons := map[string]string{
		"observed_shared_reads.go": "implements the reads", "observed_watch_cache.go": "implements the reads",
		"db_client.go":               "any cluster can show that a database exists, and the others are waited for",
		"step_db_init.go":            "any cluster can show that a database exists, and the others are waited for",
		"step_backup_archive.go":     "any cluster can show that a run has finished",
		"db_health_check.go":         "an unreachable cluster fails the check",
		"db_quorum_check.go":         "an unreachable cluster may have a quorum",
		"engine_final_quorum.go":     "the replicas of an unreachable cluster count as down",
		"engine_stop_report.go":      "only describes a failure",
		"engine_wait.go":             "only describes a failure",
		"lock_acquire.go":            "only describes a failure",
		"guard_approval.go":          "a pause takes effect while the step waits for a cluster",
		"step_members_remove.go":     "a pause takes effect while the step waits for a cluster",
		"step_wait.go":               "a pause takes effect while the step waits for a cluster",
		"guard_checks.go":            "lost clusters are expected to be unreachable",
		"guard_sts_deleted.go":       "it only finds reasons to stop the run",
		"node_lost.go":               "it only finds reasons to stop the run",
		"step_drill.go":              "it only finds reasons to stop the run",
		"members_peer_address.go":    "the next update corrects the addresses in the other clusters first",
		"drill_network_partition.go": "the injected failure may cut off a cluster",
	}
	files, err := filepath.Glob("*.go")
	assert.NilError(t, err)
	discards := regexp.MustCompile(`, _ :?= [\w.]+\.(observeAll|observeCluster|waitForRead)\(`)
	var partial []string
	for _, file := range files {
		source, err := os.ReadFile(file)
		assert.NilError(t, err)
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		assert.Check(t, !discards.Match(source), "%s discards the error of a read", file)
		if strings.Contains(string(source), ".observeReachable(") || strings.Contains(string(source), ") observeReachable(") {
			partial = append(partial, file)
		}
	}
	assert.DeepEqual(t, partial, slices.Sorted(maps.Keys(reasons)))
}

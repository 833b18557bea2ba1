package simulator

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// clusterSettings holds the settings that were changed through SQL.
type clusterSettings struct {
	voters         int    // of the default zone configuration; 0 means defaultVoters
	version        string // the data version
	drainWait      string // server.shutdown.drain_wait
	pinnedVersion  string // cluster.preserve_downgrade_option
	autoUpgradeOff bool   // cluster.auto_upgrade.enabled is false
	diagnosticsOff bool   // diagnostics.reporting.enabled is false, and the licence needs it

	defaultDBDropped bool
}

// unknownStatement starts the error for a statement that the simulator does not implement.
const unknownStatement = "ERROR: unknown statement: "

// defaultVoters is the replication factor of a new database.
const defaultVoters = 3

var (
	setVotersPattern  = regexp.MustCompile(`^ALTER RANGE default CONFIGURE ZONE USING num_replicas = (\d+)$`)
	setVersionPattern = regexp.MustCompile(`^SET CLUSTER SETTING version = '([0-9.]+)'$`)
	pinVersionPattern = regexp.MustCompile(`^SET CLUSTER SETTING cluster\.preserve_downgrade_option = '([0-9.]+)'$`)
)

func (d *fakeCockroachDB) isMutatingCommand(argv []string) bool {
	text := strings.Join(argv, " ") + " "
	words := []string{" init ", " decommission ", " recommission ", "=ALTER ", "=SET ", "=RESET "}
	return !slices.Contains(argv, "--dry-run") && slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
}

func (d *fakeCockroachDB) runStatement(id regions.ReplicaID, argv []string) rollout.ExecResult {
	_, statement, _ := strings.Cut(argv[len(argv)-1], "--execute=")
	if m := setVotersPattern.FindStringSubmatch(statement); m != nil {
		d.voters, _ = strconv.Atoi(m[1])
		return resultWithLines("CONFIGURE ZONE 1")
	} else if m := pinVersionPattern.FindStringSubmatch(statement); m != nil {
		if m[1] != d.dataVersion() {
			return rollout.ExecResult{Stderr: "ERROR: cannot set cluster.preserve_downgrade_option to " + m[1], ExitCode: 1}
		}
		d.pinnedVersion = m[1]
		return resultWithLines("SET CLUSTER SETTING")
	}
	if m := setVersionPattern.FindStringSubmatch(statement); m != nil {
		return d.finalizeUpgrade(m[1])
	}
	if strings.Contains(statement, "gossip_liveness") {
		return rollout.ExecResult{Stdout: d.formatMembership()}
	}
	if strings.Contains(statement, "AS lagging") {
		return d.listGroups()
	}
	if strings.Contains(statement, "ranges_no_leases") {
		return resultWithLines("ranges", strconv.Itoa(countRanges(d.sim.currentVoters().DependentOnOneRegion())))
	}
	if strings.Contains(statement, "kv_store_status") {
		return rollout.ExecResult{Stdout: d.formatStoreUsage()}
	}
	return d.runLiteralStatement(id, statement)
}

func resultWithLines(lines ...string) rollout.ExecResult {
	return rollout.ExecResult{Stdout: strings.Join(lines, "\n") + "\n"}
}

// runLiteralStatement runs a statement that has no variable parts.
func (d *fakeCockroachDB) runLiteralStatement(id regions.ReplicaID, statement string) rollout.ExecResult {
	switch statement {
	case "SHOW CLUSTER SETTING cluster.auto_upgrade.enabled":
		return resultWithLines("cluster.auto_upgrade.enabled", formatDisabled(d.autoUpgradeOff))
	case "SHOW CLUSTER SETTING diagnostics.reporting.enabled":
		return resultWithLines("diagnostics.reporting.enabled", formatDisabled(d.diagnosticsOff))
	case "SELECT crdb_internal.cluster_id()":
		if id.Cluster == d.foreignCluster {
			return resultWithLines("crdb_internal.cluster_id", strings.Replace(d.id, "1", "9", 1))
		}
		return resultWithLines("crdb_internal.cluster_id", d.id)
	case "SHOW ZONE CONFIGURATIONS":
		return resultWithLines("target,raw_config_sql", fmt.Sprintf("RANGE default,\"ALTER RANGE default CONFIGURE ZONE USING\n"+
			"\tnum_replicas = %d\"",
			max(d.voters, defaultVoters)))
	case "SHOW CLUSTER SETTING server.shutdown.drain_wait":
		return resultWithLines("server.shutdown.drain_wait", cmp.Or(d.drainWait, "00:00:00"))
	case "SET CLUSTER SETTING server.shutdown.drain_wait = '10s'":
		d.drainWait = "00:00:10"
		return resultWithLines("SET CLUSTER SETTING")
	case "SHOW CLUSTER SETTING version":
		return resultWithLines("version", d.dataVersion())
	case "SHOW CLUSTER SETTING cluster.preserve_downgrade_option":
		return resultWithLines("cluster.preserve_downgrade_option", d.pinnedVersion)
	case "RESET CLUSTER SETTING cluster.preserve_downgrade_option":
		d.pinnedVersion = ""
		return resultWithLines("RESET CLUSTER SETTING")
	}
	return rollout.ExecResult{Stderr: unknownStatement + statement, ExitCode: 1}
}

// finalizeUpgrade sets the data version, which all replicas must already run.
func (d *fakeCockroachDB) finalizeUpgrade(version string) rollout.ExecResult {
	if d.pinnedVersion != "" || version != d.commonBinaryVersion() {
		return rollout.ExecResult{Stderr: "ERROR: cannot upgrade to " + version, ExitCode: 1}
	}
	d.version = version
	return rollout.ExecResult{Stdout: "SET CLUSTER SETTING\n"}
}

// formatDisabled prints a boolean setting as the database does.
func formatDisabled(off bool) string {
	if off {
		return "f"
	}
	return "t"
}

// dataVersion follows the binary version of the replicas, unless it is pinned or automatic finalization is off.
func (d *fakeCockroachDB) dataVersion() string {
	common := d.commonBinaryVersion()
	if common != "" && d.pinnedVersion == "" && (d.version == "" || !d.autoUpgradeOff && !d.diagnosticsOff) {
		d.version = common
	}
	return d.versions.limited("v" + d.version)
}

// commonBinaryVersion returns "" if the replicas run different versions. An image whose tag shows no version is assumed to have that of
// the data.
func (d *fakeCockroachDB) commonBinaryVersion() string {
	common := ""
	for _, name := range d.sim.clusterNamesWithRemoved() {
		for _, p := range d.sim.clusters[name].sortedPods() {
			version := cmp.Or(strings.TrimPrefix(p.minorVersion, "v"), d.version, "1.0")
			if common != "" && version != common {
				return ""
			}
			common = version
		}
	}
	return common
}

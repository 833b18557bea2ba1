package fleet

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// settings holds the settings that were changed through SQL.
type settings struct {
	voters  int    // of the default zone configuration; 0 means defaultVoters
	version string // the data version
	drains  string // server.shutdown.drain_wait
	kept    string // cluster.preserve_downgrade_option
	byHand  bool   // cluster.auto_upgrade.enabled is false
	silent  bool   // diagnostics.reporting.enabled is false, and the licence needs it

	defaultDBDropped bool
}

// unknownStatement starts the error for a statement that the simulator does not implement.
const unknownStatement = "ERROR: unknown statement: "

// freshVoters is the replication factor of a new database.
const freshVoters = 3

var (
	setVoters = regexp.MustCompile(`^ALTER RANGE default CONFIGURE ZONE USING num_replicas = (\d+)$`)
	setData   = regexp.MustCompile(`^SET CLUSTER SETTING version = '([0-9.]+)'$`)
	setKept   = regexp.MustCompile(`^SET CLUSTER SETTING cluster\.preserve_downgrade_option = '([0-9.]+)'$`)
)

func (d *cockroachDB) changes(argv []string) bool {
	text := strings.Join(argv, " ") + " "
	words := []string{" init ", " decommission ", " recommission ", "=ALTER ", "=SET ", "=RESET "}
	return !slices.Contains(argv, "--dry-run") && slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
}

// printVoters returns false until the database is initialised.
func (d *cockroachDB) printVoters(argv []string) (stdout string, known bool) {
	if !d.initialised {
		return "", false
	}
	return d.sql(regions.ReplicaID{}, argv).Stdout, true
}

func (d *cockroachDB) sql(id regions.ReplicaID, argv []string) rollout.ExecResult {
	_, statement, _ := strings.Cut(argv[len(argv)-1], "--execute=")
	if m := setVoters.FindStringSubmatch(statement); m != nil {
		d.voters, _ = strconv.Atoi(m[1])
		return rows("CONFIGURE ZONE 1")
	} else if m := setKept.FindStringSubmatch(statement); m != nil {
		if m[1] != d.dataVersion() {
			return rollout.ExecResult{Stderr: "ERROR: cannot set cluster.preserve_downgrade_option to " + m[1], ExitCode: 1}
		}
		d.kept = m[1]
		return rows("SET CLUSTER SETTING")
	}
	if m := setData.FindStringSubmatch(statement); m != nil {
		return d.finalize(m[1])
	}
	if strings.Contains(statement, "gossip_liveness") {
		return rollout.ExecResult{Stdout: d.membership()}
	}
	if strings.Contains(statement, "ranges_no_leases") {
		return d.countUnplaced()
	}
	if strings.Contains(statement, "kv_store_status") {
		return rollout.ExecResult{Stdout: d.stores()}
	}
	return d.fixed(id, statement)
}

func rows(lines ...string) rollout.ExecResult {
	return rollout.ExecResult{Stdout: strings.Join(lines, "\n") + "\n"}
}

// fixed runs a statement that has no variable parts.
func (d *cockroachDB) fixed(id regions.ReplicaID, statement string) rollout.ExecResult {
	switch statement {
	case "SHOW CLUSTER SETTING cluster.auto_upgrade.enabled":
		return rows("cluster.auto_upgrade.enabled", switchedOff(d.byHand))
	case "SHOW CLUSTER SETTING diagnostics.reporting.enabled":
		return rows("diagnostics.reporting.enabled", switchedOff(d.silent))
	case "SELECT crdb_internal.cluster_id()":
		if id.Cluster == d.foreign {
			return rows("crdb_internal.cluster_id", strings.Replace(d.id, "1", "9", 1))
		}
		return rows("crdb_internal.cluster_id", d.id)
	case "SHOW ZONE CONFIGURATIONS":
		return rows("target,raw_config_sql", fmt.Sprintf("RANGE default,\"ALTER RANGE default CONFIGURE ZONE USING\n\tnum_replicas = %d\"",
			max(d.voters, freshVoters)))
	case "SHOW CLUSTER SETTING server.shutdown.drain_wait":
		return rows("server.shutdown.drain_wait", cmp.Or(d.drains, "00:00:00"))
	case "SET CLUSTER SETTING server.shutdown.drain_wait = '10s'":
		d.drains = "00:00:10"
		return rows("SET CLUSTER SETTING")
	case "SHOW CLUSTER SETTING version":
		return rows("version", d.dataVersion())
	case "SHOW CLUSTER SETTING cluster.preserve_downgrade_option":
		return rows("cluster.preserve_downgrade_option", d.kept)
	case "RESET CLUSTER SETTING cluster.preserve_downgrade_option":
		d.kept = ""
		return rows("RESET CLUSTER SETTING")
	}
	return rollout.ExecResult{Stderr: unknownStatement + statement, ExitCode: 1}
}

// finalize sets the data version, which all replicas must already run.
func (d *cockroachDB) finalize(version string) rollout.ExecResult {
	if d.kept != "" || version != d.replicaVersion() {
		return rollout.ExecResult{Stderr: "ERROR: cannot upgrade to " + version, ExitCode: 1}
	}
	d.version = version
	return rollout.ExecResult{Stdout: "SET CLUSTER SETTING\n"}
}

// switchedOff prints a boolean setting as the database does.
func switchedOff(off bool) string {
	if off {
		return "f"
	}
	return "t"
}

// dataVersion follows the binary version of the replicas, unless it is pinned or automatic finalization is off.
func (d *cockroachDB) dataVersion() string {
	common := d.replicaVersion()
	if common != "" && d.kept == "" && (d.version == "" || !d.byHand && !d.silent) {
		d.version = common
	}
	return d.version
}

// replicaVersion returns "" if the replicas run different versions.
func (d *cockroachDB) replicaVersion() string {
	common := ""
	for _, name := range d.inhabited() {
		for _, p := range d.clusters[name].sortedPods() {
			version := strings.TrimPrefix(semver.MajorMinor(p.image[strings.LastIndex(p.image, ":")+1:]), "v")
			if common != "" && version != common {
				return ""
			}
			common = version
		}
	}
	return common
}

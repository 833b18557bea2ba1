package cockroach

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
)

// runSQL implements `cockroach sql --execute=…`. It executes the statements in order and stops at the first error.
func (c *Client) runSQL(o commandFlags, _ []string) (string, error) {
	if len(o.execute) == 0 {
		return "", errors.New("the sandbox's simulated database has no SQL shell; use --execute")
	}
	d, m, err := c.dialSQL(o)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	for _, text := range o.execute {
		for statement := range strings.SplitSeq(text, ";") {
			if strings.TrimSpace(statement) == "" {
				continue
			}
			if d.DefaultDBDropped && cmp.Or(o.db, "defaultdb") == "defaultdb" && usesCurrentDatabasePattern.MatchString(statement) {
				return out.String(), errors.New("database \"defaultdb\" does not exist\nSQLSTATE: 3D000")
			}
			output, err := c.execStatement(d, m, strings.Join(strings.Fields(statement), " "), o.format)
			if err != nil {
				return out.String(), err
			}
			out.WriteString(output)
		}
	}
	return out.String(), nil
}

func (c *Client) execStatement(d *database.Database, m *database.Member, statement, format string) (string, error) {
	if text, handled, changed, err := execUserOrDatabaseStatement(d, statement, format); handled {
		c.Changed = c.Changed || changed
		if err != nil {
			return "", err
		}
		return text, nil
	}
	rows, changed, err := execDrillTableStatement(d, statement)
	if err == nil && rows == nil && !changed {
		changed, err = execAdminStatement(d, statement, c.Now)
	}
	c.Changed = c.Changed || changed
	switch {
	case changed, err != nil:
		return "", err
	case rows != nil:
		return formatRows(format, []string{"n"}, rows)
	}
	if strings.Contains(statement, " FROM crdb_internal.kv_store_status AS s JOIN ") {
		return formatRows(format, []string{"address", "capacity", "available", "used", "busy"}, c.storeUsageRows(d))
	}
	if strings.Contains(statement, " FROM crdb_internal.gossip_liveness AS l LEFT JOIN ") {
		return c.queryMemberList(d, m, format)
	}
	if strings.Contains(statement, " FROM crdb_internal.ranges_no_leases) ") {
		return formatRows(format, []string{"ranges"}, [][]string{{strconv.Itoa(c.Simulation.CountRangesAtRiskOfRegionLoss(d, c.Now))}})
	}
	return execReadOnlyQuery(d, m, statement, format)
}

func execReadOnlyQuery(d *database.Database, m *database.Member, text, format string) (string, error) {
	statement := text
	if header, value := queryBackupOrLicenseMetric(d, text); header != "" {
		return formatRows(format, []string{header}, [][]string{{value}})
	}
	text, alias, _ := strings.Cut(strings.ToLower(text), " as ")
	headers, row := []string{""}, []string{""}
	switch text {
	case "select crdb_internal.cluster_id()":
		headers[0], row[0] = "crdb_internal.cluster_id", d.ClusterID
	case "select crdb_internal.node_id()":
		headers[0], row[0] = "crdb_internal.node_id", strconv.Itoa(m.NodeID)
	case "select crdb_internal.cluster_id(), crdb_internal.node_id()":
		headers, row = []string{"crdb_internal.cluster_id", "crdb_internal.node_id"}, []string{d.ClusterID, strconv.Itoa(m.NodeID)}
	case "select version()":
		headers[0], row[0] = "version", "CockroachDB CCL "+m.Build+" (simulated by the sandbox)"
	case "select 1":
		headers[0], row[0] = "?column?", "1"
	case "show zone configurations":
		headers = []string{"target", "raw_config_sql"}
		row = []string{
			"RANGE default", fmt.Sprintf("ALTER RANGE default CONFIGURE ZONE USING\n\tnum_replicas = %d,\n\tconstraints = '[]'",
				max(d.Voters, database.DefaultVoterCount)),
		}
	case "show cluster setting server.shutdown.drain_wait":
		headers[0], row[0] = "server.shutdown.drain_wait", cmp.Or(d.DrainWait, "00:00:00")
	case "show cluster setting version":
		headers[0], row[0] = "version", syncClusterVersion(d)
	case "show cluster setting cluster.auto_upgrade.enabled":
		headers[0], row[0] = "cluster.auto_upgrade.enabled", formatSQLBool(!d.AutoUpgradeDisabled)
	case "show cluster setting diagnostics.reporting.enabled":
		headers[0], row[0] = "diagnostics.reporting.enabled", formatSQLBool(!d.TelemetryDisabled)
	case "show cluster setting cluster.preserve_downgrade_option":
		headers[0], row[0] = "cluster.preserve_downgrade_option", d.PreserveDowngradeOption
	default:
		return "", fmt.Errorf("the sandbox's simulated database does not support this statement: %s\nSQLSTATE: 0A000",
			strings.TrimSpace(statement))
	}
	if alias != "" {
		headers[0] = alias
	}
	return formatRows(format, headers, [][]string{row})
}

var (
	setNumReplicasPattern         = regexp.MustCompile(`(?i)^alter range default configure zone using num_replicas = ([1-9]\d?)$`)
	setPreserveDowngradePattern   = regexp.MustCompile(`(?i)^set cluster setting cluster\.preserve_downgrade_option = '([0-9.]*)'$`)
	setDrainWaitPattern           = regexp.MustCompile(`(?i)^set cluster setting server\.shutdown\.drain_wait = '(\d+)s'$`)
	backupPattern                 = regexp.MustCompile(`(?i)^backup into '[^']+'$`)
	resetPreserveDowngradePattern = regexp.MustCompile(`(?i)^reset cluster setting cluster\.preserve_downgrade_option$`)

	setZoneConstraintsPattern = regexp.MustCompile(`(?i)^alter range default configure zone using constraints = ` +
		`'(?:\[\]|\{"\+region=([-a-z0-9]+)": 1\})'$`)
	usesCurrentDatabasePattern = regexp.MustCompile(`(?i)crdb_internal\.|show zone`)
)

// execAdminStatement executes a statement that changes a setting or zone configuration, takes a backup or drops defaultdb. It reports
// whether it executed one.
func execAdminStatement(d *database.Database, statement string, now time.Time) (bool, error) {
	if m := setNumReplicasPattern.FindStringSubmatch(statement); m != nil {
		d.Voters, _ = strconv.Atoi(m[1])
		return true, nil
	}
	if m := setZoneConstraintsPattern.FindStringSubmatch(statement); m != nil {
		d.RequiredRegion = m[1]
		return true, nil
	}
	if strings.EqualFold(statement, "drop database defaultdb") {
		d.DefaultDBDropped = true
		return true, nil
	}
	if backupPattern.MatchString(statement) {
		d.LastBackupAt = now
		return true, nil
	}
	if resetPreserveDowngradePattern.MatchString(statement) {
		d.PreserveDowngradeOption = ""
		return true, nil
	}
	if m := setDrainWaitPattern.FindStringSubmatch(statement); m != nil {
		seconds, _ := strconv.Atoi(m[1])
		d.DrainWait = fmt.Sprintf("%02d:%02d:%02d", seconds/3600, seconds/60%60, seconds%60)
		return true, nil
	}
	if handled, err := execUpgradeStatement(d, statement); handled {
		return err == nil, err
	}
	m := setPreserveDowngradePattern.FindStringSubmatch(statement)
	if m == nil {
		return false, nil
	}
	if version := syncClusterVersion(d); m[1] != version && m[1] != "" {
		return false, fmt.Errorf("cannot set cluster.preserve_downgrade_option to %s (cluster version is %s)", m[1], version)
	}
	d.PreserveDowngradeOption = m[1]
	return true, nil
}

// queryBackupOrLicenseMetric returns the latest backup time or the days until the licence expires. The header is empty for other queries.
func queryBackupOrLicenseMetric(d *database.Database, query string) (header, value string) {
	switch {
	case strings.HasSuffix(query, "FROM crdb_internal.jobs WHERE job_type = 'BACKUP' AND status = 'succeeded'"):
		return "ended", latestBackupTimestamp(d)
	case strings.HasSuffix(query, "FROM crdb_internal.node_metrics WHERE name = 'seconds_until_enterprise_license_expiry'"):
		return "days", "365" // simulated databases have a licence
	}
	return "", ""
}

// latestBackupTimestamp returns the completion time in Unix seconds, or NULL.
func latestBackupTimestamp(d *database.Database) string {
	if d.LastBackupAt.IsZero() {
		return sqlNull
	}
	return strconv.FormatInt(d.LastBackupAt.Unix(), 10)
}

// syncClusterVersion returns the cluster version. It first advances the version to that of the nodes' binaries, if they all match and
// automatic finalization is allowed.
func syncClusterVersion(d *database.Database) string {
	if d.PreserveDowngradeOption != "" {
		return d.PreserveDowngradeOption
	}
	if version := commonBinaryVersion(d); version != "" && (d.Version == "" || !d.AutoUpgradeDisabled && !d.TelemetryDisabled) {
		d.Version = version
	}
	return d.Version
}

// commonBinaryVersion returns the release series that all nodes run, such as 25.4, or "" if they differ.
func commonBinaryVersion(d *database.Database) string {
	version := ""
	for _, member := range d.CurrentNodes() {
		parts := strings.SplitN(strings.TrimPrefix(member.Build, "v"), ".", 3)
		own := strings.Join(parts[:min(2, len(parts))], ".")
		if version != "" && own != version {
			return ""
		}
		version = own
	}
	return version
}

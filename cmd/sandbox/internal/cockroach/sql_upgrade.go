package cockroach

import (
	"fmt"
	"regexp"
	"strings"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
)

var (
	setBoolSettingPattern = regexp.MustCompile(`(?i)^set cluster setting (cluster\.auto_upgrade\.enabled|diagnostics\.reporting\.enabled) = (true|false)$`)
	setVersionPattern     = regexp.MustCompile(`(?i)^set cluster setting version = '([0-9.]+)'$`)
)

func formatSQLBool(value bool) string {
	if value {
		return "t"
	}
	return "f"
}

// execUpgradeStatement executes a statement that finalizes an upgrade or controls automatic finalization (pkg/clusterversion/setting.go).
func execUpgradeStatement(d *database.Database, statement string) (handled bool, err error) {
	if m := setBoolSettingPattern.FindStringSubmatch(statement); m != nil {
		syncClusterVersion(d) // record the current version before the setting changes
		off := strings.EqualFold(m[2], "false")
		if strings.HasPrefix(strings.ToLower(m[1]), "cluster.") {
			d.AutoUpgradeDisabled = off
		} else {
			d.TelemetryDisabled = off
		}
		return true, nil
	}
	m := setVersionPattern.FindStringSubmatch(statement)
	switch {
	case m == nil:
		return false, nil
	case d.PreserveDowngradeOption != "":
		return true, fmt.Errorf("cannot upgrade to %s: cluster.preserve_downgrade_option is set to %s", m[1], d.PreserveDowngradeOption)
	case m[1] != syncClusterVersion(d) && (m[1] != commonBinaryVersion(d) || d.TelemetryDisabled):
		return true, fmt.Errorf("cannot upgrade to %s: not all nodes run it, or the licence does not allow it", m[1])
	}
	d.Version = m[1]
	return true, nil
}

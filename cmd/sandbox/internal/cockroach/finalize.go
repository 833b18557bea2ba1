package cockroach

import (
	"fmt"
	"regexp"
	"strings"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
)

var (
	switches   = regexp.MustCompile(`(?i)^set cluster setting (cluster\.auto_upgrade\.enabled|diagnostics\.reporting\.enabled) = (true|false)$`)
	setVersion = regexp.MustCompile(`(?i)^set cluster setting version = '([0-9.]+)'$`)
)

func truth(value bool) string {
	if value {
		return "t"
	}
	return "f"
}

// policy executes a statement that finalizes an upgrade or controls automatic finalization (pkg/clusterversion/setting.go).
func policy(d *database.Database, statement string) (known bool, err error) {
	if m := switches.FindStringSubmatch(statement); m != nil {
		dataVersion(d) // record the current version before the setting changes
		off := strings.EqualFold(m[2], "false")
		if strings.HasPrefix(strings.ToLower(m[1]), "cluster.") {
			d.ByHand = off
		} else {
			d.Untold = off
		}
		return true, nil
	}
	m := setVersion.FindStringSubmatch(statement)
	switch {
	case m == nil:
		return false, nil
	case d.Held != "":
		return true, fmt.Errorf("cannot upgrade to %s: cluster.preserve_downgrade_option is set to %s", m[1], d.Held)
	case m[1] != dataVersion(d) && (m[1] != nodeVersion(d) || d.Untold):
		return true, fmt.Errorf("cannot upgrade to %s: not all nodes run it, or the licence does not allow it", m[1])
	}
	d.Version = m[1]
	return true, nil
}

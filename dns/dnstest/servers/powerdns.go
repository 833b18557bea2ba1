package servers

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// powerDNSSchemaPath is installed by Debian's pdns-backend-sqlite3.
const powerDNSSchemaPath = "/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql"

// initPowerDNSDatabase creates the tables, zones, keys and permissions.
func (s templateData) initPowerDNSDatabase(ctx context.Context) error {
	if err := s.execSQLite(ctx, ".read "+powerDNSSchemaPath+"\n"); err != nil {
		return err
	}
	grants := ""
	if !s.Key.IsZero() {
		grants = fmt.Sprintf("INSERT INTO tsigkeys (name, algorithm, secret) VALUES ('%s', '%s', '%s');\n", s.powerDNSKeyName(),
			s.Key.Algorithm,
			s.Key.Secret)
	}
	for _, zone := range s.All() {
		if err := s.runPdnsutil(ctx, "load-zone", zone.Zone, filepath.Join(s.Dir, zone.File)); err != nil {
			return err
		}
		if s.Signed {
			if err := s.runPdnsutil(ctx, "secure-zone", zone.Zone); err != nil {
				return err
			}
		}
		grants += s.zoneMetadataSQL(zone.Zone)
	}
	return s.execSQLite(ctx, grants)
}

// powerDNSKeyName returns the key name without its trailing dot.
func (s templateData) powerDNSKeyName() string { return strings.TrimSuffix(s.Key.Name, ".") }

// zoneMetadataSQL replaces pdnsutil, which needs one process per setting and exposes a key's secret on its command line.
func (s templateData) zoneMetadataSQL(zone string) string {
	metadata := [][2]string{{"TSIG-ALLOW-DNSUPDATE", s.powerDNSKeyName()}}
	if !s.NoTransfer {
		metadata = append(metadata, [2]string{"TSIG-ALLOW-AXFR", s.powerDNSKeyName()})
	}
	var sql strings.Builder
	for _, to := range s.NotifyTo {
		metadata = append(metadata, [2]string{"ALSO-NOTIFY", to.String()})
		fmt.Fprintf(&sql, "UPDATE domains SET type = 'MASTER' WHERE name = '%s';\n", strings.TrimSuffix(zone, "."))
	}
	for _, m := range metadata {
		fmt.Fprintf(&sql, "INSERT INTO domainmetadata (domain_id, kind, content) SELECT id, '%s', '%s' FROM domains WHERE name = '%s';\n",
			m[0], m[1], strings.TrimSuffix(zone, "."))
	}
	return sql.String()
}

func (s templateData) execSQLite(ctx context.Context, statements string) error {
	cmd := exec.CommandContext(ctx, "sqlite3", "-bail", filepath.Join(s.Dir, "db"))
	cmd.Stdin = strings.NewReader("PRAGMA synchronous = OFF;\n" + statements)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("filling PowerDNS' database: %w: %s", err, out)
	}
	return nil
}

func (s templateData) runPdnsutil(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, "pdnsutil", append([]string{"--config-dir=" + s.Dir}, args...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("pdnsutil %s: %w: %s", args[0], err, out)
	}
	return nil
}

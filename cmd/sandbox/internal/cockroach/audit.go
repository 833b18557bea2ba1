package cockroach

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
)

// Statements for the table to which drills write, the only simulated user table.
var (
	createAudit = regexp.MustCompile(`(?i)^create table if not exists defaultdb\.public\.quorate_drill \(n int8 primary key\)$`)
	dropAudit   = regexp.MustCompile(`(?i)^drop table if exists defaultdb\.public\.quorate_drill$`)
	useAudit    = regexp.MustCompile(`(?i)^(?:upsert into defaultdb\.public\.quorate_drill values \((\d+)\)|select n from defaultdb\.public\.quorate_drill)$`)
)

// audit returns non-nil rows only for a SELECT. It ignores statements for other tables.
func audit(d *database.Database, statement string) (rows [][]string, changed bool, err error) {
	use := useAudit.FindStringSubmatch(statement)
	switch {
	case createAudit.MatchString(statement):
		if d.Audit == nil {
			d.Audit = map[int]bool{}
		}
		return nil, true, nil
	case dropAudit.MatchString(statement):
		d.Audit = nil
		return nil, true, nil
	case use == nil:
		return nil, false, nil
	case d.Audit == nil:
		return nil, false, errors.New("relation \"defaultdb.public.quorate_drill\" does not exist\nSQLSTATE: 42P01")
	case use[1] == "":
		return auditRows(d), false, nil
	}
	n, err := strconv.Atoi(use[1])
	d.Audit[n] = true
	return nil, true, err
}

func auditRows(d *database.Database) [][]string {
	rows := [][]string{}
	for _, n := range slices.Sorted(maps.Keys(d.Audit)) {
		rows = append(rows, []string{strconv.Itoa(n)})
	}
	return rows
}

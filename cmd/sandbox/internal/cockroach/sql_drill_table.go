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
	createDrillTablePattern = regexp.MustCompile(`(?i)^create table if not exists defaultdb\.public\.quorate_drill \(n int8 primary key\)$`)
	dropDrillTablePattern   = regexp.MustCompile(`(?i)^drop table if exists defaultdb\.public\.quorate_drill$`)
	accessDrillTablePattern = regexp.MustCompile(`(?i)^(?:upsert into defaultdb\.public\.quorate_drill values \((\d+)\)|select n from defaultdb\.public\.quorate_drill)$`)
)

// execDrillTableStatement returns non-nil rows only for a SELECT. It ignores statements for other tables.
func execDrillTableStatement(d *database.Database, statement string) (rows [][]string, changed bool, err error) {
	use := accessDrillTablePattern.FindStringSubmatch(statement)
	switch {
	case createDrillTablePattern.MatchString(statement):
		if d.DrillTable == nil {
			d.DrillTable = map[int]bool{}
		}
		return nil, true, nil
	case dropDrillTablePattern.MatchString(statement):
		d.DrillTable = nil
		return nil, true, nil
	case use == nil:
		return nil, false, nil
	case d.DrillTable == nil:
		return nil, false, errors.New("relation \"defaultdb.public.quorate_drill\" does not exist\nSQLSTATE: 42P01")
	case use[1] == "":
		return drillTableRows(d), false, nil
	}
	n, err := strconv.Atoi(use[1])
	d.DrillTable[n] = true
	return nil, true, err
}

func drillTableRows(d *database.Database) [][]string {
	rows := [][]string{}
	for _, n := range slices.Sorted(maps.Keys(d.DrillTable)) {
		rows = append(rows, []string{strconv.Itoa(n)})
	}
	return rows
}

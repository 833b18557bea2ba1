package cockroach

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
)

// Statements that create a user and a database for an application. The database stores no data.
var (
	createUserPattern           = regexp.MustCompile(`(?i)^create user (if not exists )?([a-z_][a-z0-9_]*)$`)
	createDatabasePattern       = regexp.MustCompile(`(?i)^create database (if not exists )?([a-z_][a-z0-9_]*)$`)
	grantDatabasePattern        = regexp.MustCompile(`(?i)^grant all on database ([a-z_][a-z0-9_]*) to ([a-z_][a-z0-9_]*)$`)
	showUsersOrDatabasesPattern = regexp.MustCompile(`(?i)^show (users|databases)$`)
)

func builtinUsers() []string { return []string{"admin", "root"} }

func builtinDatabases() []string { return []string{"defaultdb", "postgres", "system"} }

// execUserOrDatabaseStatement sets handled to false for any other kind of statement.
func execUserOrDatabaseStatement(d *database.Database, statement, format string) (output string, handled, changed bool, err error) {
	if m := createUserPattern.FindStringSubmatch(statement); m != nil {
		changed, err = addUniqueName(&d.Users, builtinUsers(), m[2], m[1] != "", "a role/user named %s already exists\nSQLSTATE: 42710")
		return "CREATE ROLE\n", true, changed, err
	}
	if m := createDatabasePattern.FindStringSubmatch(statement); m != nil {
		changed, err = addUniqueName(&d.Databases, builtinDatabases(), m[2], m[1] != "", "database %q already exists\nSQLSTATE: 42P04")
		return "CREATE DATABASE\n", true, changed, err
	}
	if m := grantDatabasePattern.FindStringSubmatch(statement); m != nil {
		switch {
		case !slices.Contains(append(builtinDatabases(), d.Databases...), m[1]):
			err = fmt.Errorf("database %q does not exist\nSQLSTATE: 3D000", m[1])
		case !slices.Contains(append(builtinUsers(), d.Users...), m[2]):
			err = fmt.Errorf("role/user %q does not exist\nSQLSTATE: 42704", m[2])
		}
		return "GRANT\n", true, false, err
	}
	m := showUsersOrDatabasesPattern.FindStringSubmatch(statement)
	if m == nil {
		return "", false, false, nil
	}
	header, names := "username", append(builtinUsers(), d.Users...)
	if strings.EqualFold(m[1], "databases") {
		header, names = "database_name", append(builtinDatabases(), d.Databases...)
	}
	slices.Sort(names)
	rows := make([][]string, len(names))
	for i, name := range names {
		rows[i] = []string{name}
	}
	output, err = formatRows(format, []string{header}, rows)
	return output, true, false, err
}

// addUniqueName appends name to list and reports whether it did. A duplicate is an error unless ifNotExists is set.
func addUniqueName(list *[]string, builtin []string, name string, ifNotExists bool, existsFormat string) (bool, error) {
	if slices.Contains(append(builtin, *list...), name) {
		if ifNotExists {
			return false, nil
		}
		return false, fmt.Errorf(existsFormat, name)
	}
	*list = append(*list, name)
	return true, nil
}

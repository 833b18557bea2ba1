package load

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// profileWithTable has the given fields on line 9.
func profileWithTable(t *testing.T, fields string) (*profiles.Source, regions.Problems) {
	t.Helper()
	source, problems := parseProfile([]byte("apiVersion: quorate.dev/v1alpha1\nkind: Profile\nname: db\nmodel: quorum-group\nhooks:\n"+
		"  healthCheck:\n    tables:\n      - {name: health,\n         "+fields+"}\n"), "profile.yaml")
	assert.Assert(t, source != nil, "%s: %v", fields, problems)
	return source, problems
}

// checkProfileFaults checks each line of a table, which starts with certain, possible or valid.
func checkProfileFaults(t *testing.T, code, prefix, table string) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(table)) {
		want, fields, _ := strings.Cut(strings.TrimSpace(line), " ")
		source, problems := profileWithTable(t, prefix+fields)
		got := "valid"
		for i, p := range problems {
			got = map[bool]string{true: "certain", false: "possible"}[source.Faults[i].Certain]
			assert.Check(t, i == 0 && p.Code == code && p.Severity == regions.SeverityWarning && p.File == "profile.yaml" &&
				p.Line == 9, "%v", p)
		}
		assert.Check(t, got == want, "%s is %s: %v", fields, got, problems)
	}
}

func TestProfileCommandFaults(t *testing.T) {
	t.Parallel()
	checkProfileFaults(t, "profile-command", "argv: ", `
certain  [echo, ping, "|", nc, localhost, "7000"]
certain  [echo, "ping | nc localhost 7000"]
certain  [curl, localhost, -s, "|", grep, ok]
certain  [dbctl, ping, "||", exit, "1"]
certain  [dbctl, ping, "&&", dbctl, status], container: tools
certain  [dbctl, ping, ";", dbctl, status]
certain  [dbctl, ping, ">", /dev/null]
certain  [dbctl, ping, "2>&1"]
certain  ["dbctl ping"]
certain  ["/usr/bin/dbctl --config /etc/db.conf"]
certain  [timeout, "5", "dbctl ping"]
certain  [CMD-SHELL, dbctl ping]
certain  [CMD, dbctl, ping]
certain  [DB_API=3, dbctl, ping]
certain  [exec, dbctl, ping]
certain  [$DB_HOME/bin/dbctl]
certain  [dbctl, "--password=$(PASSWORD)"]
certain  [dbctl, -p, $DB_PASSWORD]
certain  [dbctl, "--host=${HOSTNAME}"]
certain  [dbctl, "--host=$(hostname -f)"]
certain  [sh, -c, dbctl, ping]
certain  [env, A=b, /bin/bash, -euo, pipefail, -c, "dbctl ping", --host, "{host}"]
certain  [sh, -c, "dbctl ping | awk '{ print $1 }'", --all]
certain  [sh, -c, 'dbctl ping "$1"', "{host}"]
certain  [sh, -c]
certain  [sh, -c, ""]
certain  [sh, "dbctl ping"]
certain  [sh, "-c dbctl ping"]
certain  [sh, -c, "'dbctl ping'"]
certain  [sh, -c, "dbctl 'ping"]
certain  [sh, -c, "dbctl -p $(PASSWORD)"]
certain  [sh, -c, "set -e\r\ndbctl ping\r\n"]
certain  [dbctl, $HOSTNAME]
certain  [dbctl, "\x60hostname\x60"]
possible [dbctl, --account, $SYS]
possible [dbctl, "--host {host}"]
possible [dbctl, "ping | grep ok"]
possible [curl, "localhost || exit 1"]
possible [sh, -c, "dbctl -q", ping]
possible [sh, -c, "dbctl ping; exit 0"]
possible [sh, -c, "dbctl ping", sh, "{host}"]
possible [sh, -c, "dbctl ping || true"]
possible ["true"]
valid    [sh, -c, 'echo ping | nc "$HOSTNAME" 7000 2>&1 | grep -q $(hostname)']
valid    [sh, -c, 'dbctl ping "$1"', sh, "{host}"]
valid    [sh, -c, 'dbctl ping "$0"', "{host}"]
valid    [bash, -c, 'exec dbctl "${@:2}"', --, a, b]
valid    [sh, -c, "for h; do dbctl $h; done", check, a, b]
valid    [sh, -c, "dbctl ping", sh]
valid    [sh, -ec, "dbctl ping; echo ok"]
valid    [sh, -c, "dbctl ping || exit 1; exit 0"]
valid    [dbctl, "print(\x60${name}\x60)", $SYS/uptime, V$INSTANCE]
valid    [sh, -c, "printf 'PING\r\n' | nc localhost 7000"]
valid    [bash, -e, /scripts/health.sh, -c, x]
valid    [su, db, -c, "dbctl $DB_NAME | grep ok"]
valid    [env, DB_API=3, dbctl, ping]
valid    [/opt/my db/bin/dbctl, ping]
valid    [sql, -AtF, "|", bank, -c, "SELECT a || b, $1 FROM t WHERE n > 0; DO $BODY$ x $BODY$"]
valid    [dbctl, request, $SYS.REQ.PING, ">"]
valid    [dbctl, --eval, "db.find({ n: { $gt: 1 } })"]
valid    [find, /data, -exec, test, -s, "{}", ";"]
valid    [jq, -e, ".a | $ENV.HOME", /status.json]
valid    [grep, -E, "^(up|ok)$", /status]`)
}

func TestProfileColumnFaults(t *testing.T) {
	t.Parallel()
	checkProfileFaults(t, "profile-column", "argv: [dbctl], format: ", `
certain  json, mustBeTrue: [.health]
certain  json, mustBeTrue: ["{.health}"]
certain  json, mustBeZero: ["members[0].lag"]
certain  json, mustAgree: ["$.members[*].leader"]
certain  json, rows: members, mustBeEmpty: ["members[].errors"], optionalColumns: ["members[].errors"]
certain  json, mustEqual: {"members | length": replicas}
certain  json, mustBeTrue: [up], where: {.role: voter}
certain  json, mustBeTrue: [up], key: $key
certain  json, mustBeTrue: [up], extraRow: {up: "$.leaders[0].up"}
certain  lines, pattern: '(?P<state>\w+)', mustBeOneOf: {status: [up]}
possible csv, mustBeTrue: [.health]
possible keyValue, exactlyOne: {"Mode:": leader}
valid    json, mustBeTrue: [status.health, $.ok, shards.0.up]
valid    json, rows: "groups[].members[]", mustAgree: ["groups[].leader"]
valid    json, rows: servers.*, key: $key, mustBeTrue: [$value]
valid    lines, pattern: '(?P<text>.+)', extract: {text: 'lag=(?P<lag>\d+)'}, mustBeZero: [lag]
valid    csv, mustBeZero: ["Lag in MB", "lag[0]", "count(*)"]`)
}

func TestBooleanSpellingNeedsNoNewApproval(t *testing.T) {
	t.Parallel()
	profile := func(exact, argument string) *profiles.Source {
		source, _ := profileWithTable(t, `format: json, key: name, keyValue: "{pod}", mustBeTrue: [up], exact: `+exact+
			", argv: [dbctl, "+argument+"]")
		return source
	}
	lower, upper := profile("true", "true"), profile("TRUE", "true")
	assert.Equal(t, upper.Digest, lower.Digest)
	assert.Equal(t, lower.LiteralDigest, lower.Digest)

	released := regions.NewProfileApproval(upper) // as commit 29eeabcb recorded it
	entry := profiles.Entry{Path: "hooks.healthCheck.tables[0].exact", Value: "TRUE"}
	released.Digest, released.Entries[entry.Path] = "sha256:bc239e25a9e4e4d0df48f01579d80222f5787caabb933d015432557c600225c5", entry.Hash()
	for _, approval := range []*regions.ProfileApproval{released, regions.NewProfileApproval(lower)} {
		assert.Check(t, approval.Approves(lower) && approval.Approves(upper) && approval.Approves(profile("yes", "true")))
		assert.Check(t, !approval.Approves(profile("FALSE", "true")) && !approval.Approves(profile("TRUE", "TRUE")))
	}
}

package profiles_test

import (
	"errors"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/profiles"
)

type testDefinition = profiles.Profile

func decodeDefinition(t *testing.T, text string) (testDefinition, error) {
	t.Helper()
	const head = "apiVersion: quorate.dev/v1alpha1\nkind: Profile\nname: db\nmodel: quorum-group\nseedPort: 7000\n"
	d, err := profiles.Decode([]byte(head+text), profiles.ConnectionOptions{})
	if err != nil {
		return d, err
	}
	return d, errors.Join(d.Validate()...)
}

func TestCommandsRoundTripThroughArgv(t *testing.T) {
	d, err := decodeDefinition(t, `
members:
  list: {argv: [dbctl, list], container: tools, timeout: 1s, format: json, member: id, address: host}
hooks:
  init: {argv: [dbctl, init], timeout: 1s}
  healthCheck:
    interval: 1s
    tables: [{name: health, http: {port: 8080, path: "/health?pod={pod}"}, timeout: 1s}]
client: {argv: [dbctl], container: tools}
`)
	assert.NilError(t, err)
	got := map[string]profiles.Invocation{}
	for _, c := range profiles.Commands(d) {
		got[c.Path], err = profiles.ParseCommand(profiles.Hook{Argv: c.Argv}.Command("db-0.eu.example.com", 7000))
		assert.NilError(t, err)
	}
	assert.DeepEqual(t, got, map[string]profiles.Invocation{
		"members.list":                {Container: "tools", Argv: []string{"dbctl", "list"}},
		"hooks.init":                  {Argv: []string{"dbctl", "init"}},
		"hooks.healthCheck.tables[0]": {HTTP: &profiles.HTTPRequest{Port: 8080, Path: "/health?pod=db-0"}},
		"client":                      {Container: "tools", Argv: []string{"dbctl"}},
	})
	assert.Equal(t, profiles.DescribeCommand(d.Hooks.HealthCheck.Tables[0].Argv), "GET :8080/health?pod={pod}")
	assert.Equal(t, profiles.DescribeCommand(d.Members.List.Argv), "dbctl list (in container tools)")
	assert.Equal(t, profiles.DescribeCommand([]string{"admin", `{"format_version":"1.0"}`}), "admin {...}")
}

func TestInvalidCommandsAndTablesAreRejected(t *testing.T) {
	hook := func(fields string) string { return "hooks: {init: {timeout: 1s, " + fields + "}}" }
	table := func(fields string) string {
		return "hooks: {healthCheck: {interval: 1s, tables: [{name: n, argv: [a], timeout: 1s, " + fields + "}]}}"
	}
	leader := func(fields string) string {
		return "hooks: {leadershipTransfer: {query: {argv: [a], timeout: 1s, " + fields + "}}}"
	}
	for text, field := range map[string]string{
		hook(`argv: ["@http", "22", /]`):                                 "init.argv[0]",
		hook(`argv: ["@container", other, sh]`):                          "init.argv[0]",
		hook(`container: tools, argv: ["@http", "22", /]`):               "init.argv[0]",
		hook(`argv: ["{host}"]`):                                         "init.argv[0]",
		hook(`container: tools`):                                         "init.container",
		hook(`container: "a b", argv: [a]`):                              "init.container",
		hook(`argv: [a], http: {port: 1, path: /}`):                      "init.http",
		hook(`container: tools, http: {port: 1, path: /}`):               "init.http",
		hook(`http: {path: /}`):                                          "init.http",
		hook(`http: {port: 65536, path: /}`):                             "init.http",
		hook(`http: {port: 1, path: "http://other.invalid/"}`):           "init.http",
		hook(`http: {port: 1, path: "//other.invalid/"}`):                "init.http",
		hook(`http: {port: 1, path: "@other.invalid/"}`):                 "init.http",
		hook(`http: {port: 1, path: "/ HTTP/1.1\r\nHost: a"}`):           "init.http",
		hook(`http: {port: 1, path: "/{target}"}`):                       "init.http.path",
		hook(`http: {port: 1, path: /, method: PUT}`):                    "init.http",
		hook(`http: {port: 1, path: /, body: a}`):                        "init.http",
		hook(`http: {port: 1, path: /}, argv: [https, POST, a]`):         "init.http",
		hook(`http: {port: 1, path: /, method: POST, body: "{target}"}`): "init.http.body",
		hook(`container: tools, argv: [a, "{hots}"]`):                    "init.argv[1]",
		table(`runOn: all`):                                              "[0].runOn",
		table(`mustBeTrue: [a]`):                                         "[0].format",
		table(`format: lines, pattern: "(a)", mustBeTrue: [a]`):          "[0].pattern",
		table(`format: keyValue, pattern: "(?P<key>a)", rowCount: "1"`):  "[0].pattern",
		table(`format: json, rows: "a[0]", mustBeTrue: [a]`):             "[0].rows",
		table(`format: json, mustEqual: {a: "3"}`):                       "[0].mustEqual.a",
		table(`format: json, mustBeAtMost: {a: .nan}`):                   "[0].mustBeAtMost.a",
		table(`format: json, mustBeOneOf: {a: []}`):                      "[0].mustBeOneOf.a",
		table(`format: json, exactlyOne: {a: "("}`):                      "[0].exactlyOne.a",
		table(`format: json, exactlyOne: {a: "{host}"}`):                 "[0].exactlyOne.a",
		table(`format: json, partial: true, mustBeTrue: [a]`):            "[0].partial",
		leader(`leader: a`):                                              "leadershipTransfer.query",
		leader(`leader: a, member: b, memberValue: c`):                   "query.memberValue",
	} {
		_, err := decodeDefinition(t, text)
		assert.Check(t, err != nil && strings.Contains(err.Error(), field+":"), "%s: got %v, want an error for %s", text, err, field)
	}
}

func TestOtherBracesAreLiteral(t *testing.T) {
	d, err := decodeDefinition(t, `
connections: {plain: {scheme: http}}
members:
  preRemove:
    argv:
      - sh
      - '${host} ${target} ${scheme} ${X:-y} {{host}} a{3} { print }'
      - '{"id":{target},"at":{"url":"{scheme}://{pod}"}}'
      - '${arguments}'
    timeout: 1s
`)
	assert.NilError(t, err)
	argv, err := d.Members.PreRemove.CommandForAll("db-0.eu.example.com", 7000, []string{"7", "8"})
	assert.NilError(t, err)
	assert.DeepEqual(t, argv, []string{
		"sh", "${host} ${target} ${scheme} ${X:-y} {{host}} a{3} { print }",
		`{"id":7,"at":{"url":"http://db-0"}}`, `{"id":8,"at":{"url":"http://db-0"}}`, "${arguments}",
	})
}

func TestValueFieldReadsOneJSONValue(t *testing.T) {
	const output = `{"name": "other", "cluster": {"name": "events", "id": 18446744073709551615, "up": true}}`
	for field, want := range map[string]string{
		"cluster.name": "events", "cluster.id": "18446744073709551615", "cluster.uuid": "", "cluster": "", "cluster.up": "", "name.a": "",
	} {
		got, err := profiles.Hook{Argv: []string{"a"}, ValueField: field}.Extract(output)
		assert.Check(t, got == want && (err != nil) == (want == ""), "%s: %q, %v", field, got, err)
	}
}

func TestHTTPOptionsRoundTripThroughArgv(t *testing.T) {
	for fields, want := range map[string]struct {
		request     profiles.HTTPRequest
		description string
	}{
		`method: GET, tls: false`: {profiles.HTTPRequest{}, "GET :80/7"},
		`tls: true`:               {profiles.HTTPRequest{TLS: true, Method: "GET"}, "GET :80/7 (TLS)"},
		`method: POST`:            {profiles.HTTPRequest{Method: "POST"}, "POST :80/7"},
		`method: POST, tls: true, body: '{"from":"{pod}","to":{target}}'`: {
			profiles.HTTPRequest{TLS: true, Method: "POST", Body: `{"from":"db-0","to":7}`}, `POST :80/7 {"from":"db-0","to":7} (TLS)`,
		},
	} {
		d, err := decodeDefinition(t, `members: {preRemove: {http: {port: 80, path: "/{target}", `+fields+`}}}`)
		assert.NilError(t, err)
		argv, err := d.Members.PreRemove.CommandFor("db-0.eu.example.com", 7000, "7")
		assert.NilError(t, err)
		if want.request == (profiles.HTTPRequest{}) {
			assert.DeepEqual(t, argv, []string{"@http", "80", "/7"}) // saved plans and digests contain this encoding
		}
		got, err := profiles.ParseCommand(argv)
		assert.NilError(t, err)
		want.request.Port, want.request.Path = 80, "/7"
		assert.Equal(t, *got.HTTP, want.request)
		assert.Equal(t, profiles.DescribeCommand(argv), want.description)
	}
}

package dboutput_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/database/dboutput"
)

func TestHealthProblemsKeepUsefulDetails(t *testing.T) {
	check := decodeTable(t, "format: json, mustBeTrue: [a, b], optionalColumns: [a], reasonColumn: why")
	reason := strings.Repeat("é", 200)
	for output, want := range map[dboutput.Output]string{
		{Stdout: `[{"b":true}]`}:                                  "n: a is not set, expected true",
		{Stdout: `[{"a":true}]`}:                                  "n: b is missing",
		{Stdout: `[{"a":true,"b":false,"why":"` + reason + `"}]`}: "n: b is false (" + reason + ")",
		{ExitCode: 2, Stderr: "1\n{log}\n 2\n", Stdout: "rows"}:   "the n query failed with exit code 2: 1 | 2",
		{ExitCode: 2, Stderr: "1\n2\n3\n4\n5\n6"}:                 "the n query failed with exit code 2: 1 | 2 | … | 5 | 6",
	} {
		problems := dboutput.EvaluateHealth(check, 0, []dboutput.HealthResponse{{Cluster: "eu", Outputs: []dboutput.Output{output}}}, nil)
		assert.DeepEqual(t, problems, []string{"database health check in eu: " + want})
	}
}

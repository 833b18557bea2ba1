package load

import (
	"encoding/json"
	"testing"

	"gotest.tools/v3/golden"
)

// Every problem must appear once, in file order, as text and as JSON.
func TestProblemReportMatchesGolden(t *testing.T) {
	_, problems := Parse(mustReadFile(t, "../testdata/bad/many.yaml"), "many.yaml")
	encoded, err := json.MarshalIndent(problems, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	golden.Assert(t, problems.Error()+"\n", "../../testdata/bad/many.txt")
	golden.Assert(t, string(encoded)+"\n", "../../testdata/bad/many.json")
}

package load

import (
	"path/filepath"
	"testing"
)

func TestDocsExampleTopologiesAreValid(t *testing.T) {
	files, err := filepath.Glob("../../docs/examples/*/topology.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	for _, file := range files {
		if _, problems := Parse(mustReadFile(t, file), file); len(problems.Errors()) > 0 {
			t.Errorf("%s: %v", file, problems)
		}
	}
}

package load

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
)

func TestNonTopologyFileReportsOneProblem(t *testing.T) {
	const topology = "apiVersion: quorate.dev/v1alpha1\nkind: Topology\n"
	var output strings.Builder
	for _, test := range []struct {
		name, text, code string
		line             int
	}{
		{"another kind", "apiVersion: apps/v1\nkind: Deployment\nspec: {replicas: 3}\n", codeUnknownKind, 2},
		{"without apiVersion", "kind: Cluster\nnodes: []\n", codeUnknownKind, 1},
		{"by an alias", "a: &a Job\nkind: *a\n", codeUnknownKind, 2},
		{"a chart", "apiVersion: v2\nname: bank\n", codeMissingKind, 1},
		{"neither", "services:\n  db: {image: x}\n", codeMissingKind, 1},
		{"several", "kind: Service\n---\nkind: Job\n", codeUnknownKind, 1},
		{"several, one broken", "kind: Service\n---\na: [\n", codeUnknownKind, 1},
		{"a topology among them", "kind: Service\n---\n" + topology, codeSeveralDocuments, 2},
		{"a list", "- kind: Topology\n", codeWrongType, 1},
		{"a text", "see below\n", codeWrongType, 1},
	} {
		read, problems := Parse([]byte(test.text), "some.yaml")
		if read != nil || len(problems) != 1 || problems[0].Code != test.code || problems[0].Line != test.line {
			t.Errorf("%s: got %v and %v, want %s on line %d alone", test.name, read, problems, test.code, test.line)
		}
		fmt.Fprintf(&output, "%s: %v\n", test.name, problems)
	}
	golden.Assert(t, output.String(), "errors-foreign.golden")
}

func TestTypoInKindStillReportsOtherProblems(t *testing.T) {
	for _, text := range []string{
		"kind: Topology\n", "kind: topology\n", "apiVersion: quorate.dev/v1alpha1\n", "apiVersion: quorate.dev/v1alpha1\nkind: Topolgy\n",
	} {
		if _, problems := Parse([]byte(text), "some.yaml"); len(problems) < 3 {
			t.Errorf("%q is taken for another file: %v", text, problems)
		}
	}
}

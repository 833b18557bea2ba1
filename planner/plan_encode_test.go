package planner

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
)

const minimalPlanJSON = `{"format_version": "1.0", "deployment": "bank", "steps": [
  {"id": "a", "kind": "apply", "summary": "x"},
  {"id": "b", "kind": "partition", "needs": ["a"], "summary": "y", "payload": {"pool": "bank", "partition": 3}}]}`

func TestDecodePlanErrors(t *testing.T) {
	tests := []struct{ name, from, to string }{
		{"as it is", "", ""},
		{"newer minor", `"1.0"`, `"1.9"`},
		{"unknown field", `"deployment"`, `"news": 1, "deployment"`},
		{"no version", `"1.0"`, `""`},
		{"unknown major", `"1.0"`, `"2.0"`},
		{"no document", minimalPlanJSON, ``},
		{"no JSON", minimalPlanJSON, `{`},
		{"two documents", minimalPlanJSON, minimalPlanJSON + minimalPlanJSON},
		{"no id", `"id": "a"`, `"id": ""`},
		{"same id", `"id": "b"`, `"id": "a"`},
		{"unknown kind", `"apply"`, `"explode"`},
		{"need of nothing", `["a"]`, `["z"]`},
		{"cycle", `"kind": "apply"`, `"kind": "apply", "needs": ["b"]`},
		{"need of itself", `["a"]`, `["b"]`},
		{"no partition", `"partition": 3`, `"ordinal": 3`},
		{"no target", `"partition": 3`, `"partition": 3, "ordinal": 3`},
		{"no pool", `"pool": "bank", `, ``},
		{"no exposure", `"needs": ["a"]`, `"disrupts": ["use1/bank-1"]`},
		{"an exposure of nothing", `"needs": ["a"]`, `"exposure": {"slack": 1}`},
		{"which hook", `"kind": "partition"`, `"kind": "hook"`},
		{"a bad replica", `"needs": ["a"]`, `"disrupts": ["bank"]`},
		{"no replicas", `"kind": "partition"`, `"kind": "scale"`},
		{"nowhere to init", `"kind": "partition"`, `"kind": "init"`},
		{"nothing to retire", `"kind": "partition"`, `"kind": "retire"`},
		{"no duration", `"kind": "partition"`, `"kind": "soak"`},
	}
	var out strings.Builder
	for _, test := range tests {
		_, err := Decode([]byte(strings.Replace(minimalPlanJSON, test.from, test.to, 1)))
		fmt.Fprintf(&out, "%s: %v\n", test.name, err)
	}
	golden.Assert(t, out.String(), "errors-decode.golden")
}

// A field value is displayed and hashed exactly as it was written.
func TestEncodingPreservesLargeNumbers(t *testing.T) {
	p := &Plan{FormatVersion: FormatVersion, Objects: []ObjectChange{{
		Object: regions.ObjectRef{Kind: "X"}, Fields: []FieldChange{{Path: "a", Before: int64(1)<<60 + 1, After: 1e21}},
	}}}
	first, err := Encode(p)
	if err != nil {
		t.Fatal(err)
	}
	decoded, err := Decode(first)
	if err != nil {
		t.Fatal(err)
	}
	again, err := Encode(decoded)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(first, again) {
		t.Errorf("got %s\nwas %s", again, first)
	}
}

// FuzzDecode checks that every plan that Decode accepts round-trips unchanged.
func FuzzDecode(f *testing.F) {
	f.Add([]byte(minimalPlanJSON))
	f.Add([]byte(`{"format_version": "1", "steps": [{"id": "a", "kind": "replace", "disrupts": ["c/p-1"], "exposure": {"survives": {"node": true}, "slack": 1}, "payload": {"pool": "p", "targets": ["c/p-1"]}}]}`))
	f.Add([]byte(`{"format_version": "1.0", "objects": [{"fields": [{"path": "a", "before": 1.50, "after": [1e9]}]}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := Decode(data)
		if err != nil {
			return
		}
		first, err := Encode(p)
		if err != nil {
			t.Fatal(err)
		}
		again, err := Decode(first)
		if err != nil {
			t.Fatalf("%v\n%s", err, first)
		}
		second, err := Encode(again)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(first, second) {
			t.Errorf("%s\nbecame\n%s", first, second)
		}
	})
}

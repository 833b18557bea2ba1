package planner_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
)

func TestDecodeSavedPlanErrors(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.image = "B"
	in := w.buildInput()
	p := planner.Build(in)
	file, err := planner.EncodeSaved(planner.Save(p, in))
	if err != nil {
		t.Fatal(err)
	}
	printed, err := planner.Encode(p)
	if err != nil {
		t.Fatal(err)
	}
	newer := recomputeChecksum(strings.Replace(string(file), `"1.1"`, `"1.9"`, 1))
	newer = recomputeChecksum(strings.Replace(newer, `"basis":`, `"news": {"a": 1}, "basis":`, 1))
	tests := []struct{ name, file string }{
		{"as it is", string(file)},
		{"a newer minor", newer},
		{"a newer major", recomputeChecksum(strings.Replace(string(file), `"1.1"`, `"2.0"`, 1))},
		{"printed", string(printed)},
		{"edited", strings.Replace(string(file), "db:B", "db:C", 1)},
		{"cut off", string(file[:len(file)/2])},
		{"appended", string(file) + "{}"},
		{"foreign JSON", `{"kind": "ConfigMap"}`},
		{"a list", `[]`},
		{"YAML", "apiVersion: v1\n"},
		{"empty", ""},
		{"no checksum", regexp.MustCompile(`"checksum": "[^"]*"`).ReplaceAllString(string(file), `"checksum": "md5:0"`)},
		{"an unknown act", recomputeChecksum(strings.Replace(string(file), `"kind": "apply"`, `"kind": "explode"`, 1))},
	}
	var out strings.Builder
	for _, test := range tests {
		_, err := planner.DecodeSaved([]byte(test.file))
		fmt.Fprintf(&out, "%s: %v\n", test.name, err)
	}
	golden.Assert(t, out.String(), "errors-decode-saved.golden")
}

// recomputeChecksum gives an edited plan file a valid checksum, as a malicious program would.
func recomputeChecksum(file string) string {
	at := strings.LastIndex(file, `"checksum": "`) + len(`"checksum": "`)
	end := at + strings.Index(file[at:], `"`)
	sum := sha256.Sum256([]byte(file[:at] + file[end:]))
	return fmt.Sprintf("%ssha256:%s%s", file[:at], hex.EncodeToString(sum[:]), file[end:])
}

func TestSavedPlanOmitsSecretValues(t *testing.T) {
	t.Parallel()
	w := newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A")
	in := w.buildInput()
	secret := newObject("v1", "Secret", "bank", "keys", nil)
	secret["stringData"] = map[string]any{"password": "hunter2"}
	in.Desired["use1"] = append(in.Desired["use1"], secret)
	with, err := planner.EncodeSaved(planner.Save(planner.Build(in), in))
	if err != nil {
		t.Fatal(err)
	}
	secret["stringData"] = map[string]any{"password": "hunter3"}
	other, err := planner.EncodeSaved(planner.Save(planner.Build(in), in))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(with, other) || bytes.Contains(with, []byte("hunter")) || !bytes.Contains(with, []byte(`"name": "keys"`)) {
		t.Errorf("a saved plan depends on the value of a Secret, or lacks its name")
	}
}

// FuzzDecodeSaved checks that every plan that DecodeSaved accepts round-trips unchanged.
func FuzzDecodeSaved(f *testing.F) {
	f.Add([]byte(recomputeChecksum(`{"format_version": "1.1", "deployment": "bank", "steps": [], "basis": {"topology": {"a": 1.50}, "clusters": null}, "checksum": ""}`)))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := planner.DecodeSaved(data)
		if err != nil {
			return
		}
		first, err := planner.EncodeSaved(s)
		if err != nil {
			t.Fatal(err)
		}
		again, err := planner.DecodeSaved(first)
		if err != nil {
			t.Fatalf("%v\n%s", err, first)
		}
		second, err := planner.EncodeSaved(again)
		if err != nil || !bytes.Equal(first, second) {
			t.Errorf("%s\nbecame (%v)\n%s", first, err, second)
		}
	})
}

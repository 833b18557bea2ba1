package load

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
)

// Each file must be rejected with a code and a line, in bounded time and memory.
func TestMaliciousFilesUseBoundedResources(t *testing.T) {
	const ours = "kind: Topology\n" // without it, Parse only reports that the file is not a topology
	laughs := "a: &a [x, x, x, x, x, x, x, x, x, x]\n"
	for c := 'b'; c <= 'k'; c++ {
		before := string(c - 1)
		laughs += string(c) + ": &" + string(c) + " [" + strings.Repeat("*"+before+", ", 10) + "]\n"
	}
	tests := []struct {
		name, text, code string
		line             int
	}{
		{"ten megabytes", strings.Repeat("a: 1234567890abcdef\n", 10<<20/20), codeFileTooLarge, 1},
		{"ten megabytes of one line", strings.Repeat("a", 10<<20), codeFileTooLarge, 1},
		{"a billion laughs", laughs + ours, codeTooManyAliases, 5},
		{"a billion laughs in a field", laughs + "spec: {regions: [{name: *k, clusters: [{zones: *k}]}]}\n" + ours, codeTooManyAliases, 5},
		{"an alias of itself", "spec: &s {regions: *s}\n" + ours, codeTooManyAliases, 1},
		{"a list that contains itself", "spec: {regions: &r [{clusters: *r}]}\n" + ours, codeTooManyAliases, 1},
		{"many anchors", strings.Repeat("- &a x\n", regions.MaxFileSize/8), codeWrongType, 1},
		{
			"many aliases", "apiVersion: &a x\nspec: {regions: [" + strings.Repeat("*a,", regions.MaxFileSize/4) + "]}\n" + ours,
			codeTooManyAliases, 2,
		},
		{"deep lists", strings.Repeat("[", regions.MaxFileSize-1), codeNotYAML, 1},
		{"deep mappings", strings.Repeat("{a: ", regions.MaxFileSize/5), codeNotYAML, 1},
		{"deep blocks", strings.Repeat("- ", regions.MaxFileSize/2-1), codeNotYAML, 1},
		{"deep keys", strings.Repeat("? ", regions.MaxFileSize/2-1), codeNotYAML, 1},
		{"many tags", strings.Repeat("!!str ", regions.MaxFileSize/7), codeNotYAML, 1},
		{"many documents", strings.Repeat("---\n", regions.MaxFileSize/5), codeEmptyFile, 1},
		{"many unknown fields", strings.Repeat("x", 100) + ": 1\n" + generateYAMLKeys(20_000) + ours, codeUnknownField, 1},
		{"zeros", strings.Repeat("\x00", regions.MaxFileSize), codeNotYAML, 1},
		{"no UTF-8", strings.Repeat("\xff\xfe", regions.MaxFileSize/2), codeWrongType, 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			started := time.Now()
			_, problems := Parse([]byte(tt.text), "topology.yaml")
			took := time.Since(started)
			runtime.ReadMemStats(&after)
			if took > 30*time.Second {
				t.Errorf("it took %s", took)
			}
			if mib := (after.TotalAlloc - before.TotalAlloc) >> 20; mib > 1024 {
				t.Errorf("it took %d MiB of memory in all", mib)
			}
			errs := problems.Errors()
			if !slices.ContainsFunc(errs, func(p regions.Problem) bool { return p.Code == tt.code && p.Line == tt.line }) {
				t.Errorf("not refused as %s on line %d: %.500v", tt.code, tt.line, problems)
			}
		})
	}
}

func generateYAMLKeys(n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString("k" + strings.Repeat("y", i%7) + string(rune('a'+i%26)) + strings.Repeat("z", i/182) + ": 1\n")
		if b.Len() > regions.MaxFileSize-500 {
			break
		}
	}
	return b.String()
}

func TestSyntaxErrorNamesCauseAndLine(t *testing.T) {
	const valid = "apiVersion: quorate.dev/v1alpha1\nkind: Topology\nmetadata:\n  name: bank\nspec:\n  profile: etcd\n"
	var output strings.Builder
	for _, test := range []struct {
		name, old, new string
		line           int
	}{
		{"indented by a tab", "  name:", "\tname:", 4},
		{"another tab", "  profile:", "  \tprofile:", 6},
		{"a no-break space", "kind: ", "kind:\u00a0", 2},
		{"one that breaks the next line", "apiVersion: ", "apiVersion:\u00a0", 1},
		{"quotes of a text", "bank", "“bank”\n  x: “y: z”", 5},
		{"a fence of Markdown", "apiVersion", "```yaml\napiVersion", 1},
		{"Windows' own encoding", "bank", "b\xe4nk", 4},
		{"a stray byte", "etcd", "etcd # \xff", 6},
	} {
		_, problems := Parse([]byte(strings.Replace(valid, test.old, test.new, 1)), "topology.yaml")
		if len(problems) != 1 || problems[0].Code != codeNotYAML || problems[0].Line != test.line {
			t.Errorf("%s: got %v, want %s on line %d alone", test.name, problems, codeNotYAML, test.line)
		}
		fmt.Fprintf(&output, "%s: %v\n", test.name, problems)
	}
	golden.Assert(t, output.String(), "errors-not-yaml.golden")
}

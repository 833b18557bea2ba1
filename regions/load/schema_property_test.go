package load

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"pgregory.net/rapid"

	"quorate.dev/quorate/regions"
)

// fieldValueVariants returns common, rare and invalid replacements for values in good/bank.yaml.
func fieldValueVariants() map[string][]string {
	durations := []string{
		"1h", "1h30m", ".5s", "1.s", "+3s", "0", "-0", "-0s", "-0.0ms", "-1s", "1µs", "1μs", "250ms", "soon", "9223372036s", "1d",
	}
	quantities := []string{
		"1", "1e3", "1E3", "1e+3", "1E-1", "0.5", ".5", "5.", "+5Gi", "100k", "100K", "3E", "3Ei", "1m", "1n", "1u", "0", "-1", "1 Gi",
		"1GiB", "01",
	}
	numbers := []string{"0", "1", "2", "0.5", "1.50", "-1", "010", "1e1", "0x1", "1_0", "+1", ".5", "2.", ".inf"}
	names := []string{"a", "a-b", "a--b", "0a", "a0", "A", "a_b", "a.b", "-a", strings.Repeat("a", 63), strings.Repeat("a", 64), "é"}
	out := map[string][]string{
		"  name: bank\n": wrapEach("  name: ", "\n", quoteEach(append(names, "b2", strings.Repeat("a", 52),
			strings.Repeat("a", 53))...)...),
		"namespace: bank\n": wrapEach("namespace: ", "\n", quoteEach(names...)...),
		"name: use1\n":      wrapEach("name: ", "\n", quoteEach(append(names, "join-1", "ns", "nsx")...)...),
		"zone: bank.db.example.com": wrapEach("zone: ", "", quoteEach(append(names, "a.b", "1.a", "a.1", "a..b", ".a", "a.", "10.0.0.1",
			strings.Repeat("a.", 100)+"com", strings.Repeat("a.", 126)+"c")...)...),
		"ttl: 10s":          wrapEach("ttl: ", "", quoteEach(durations...)...),
		"    soak: 30s":     wrapEach("    soak: ", "", quoteEach(durations...)...),
		"timeout: 15m":      wrapEach("timeout: ", "", quoteEach(durations...)...),
		"gateInterval: 22s": wrapEach("gateInterval: ", "", quoteEach(durations...)...),
		"size: 100Gi":       wrapEach("size: ", "", append(quoteEach(quantities...), numbers...)...),
		"className: fast-ssd": wrapEach("className: ", "",
			quoteEach(append(names, "a.b.c", strings.Repeat("a.", 126)+"c")...)...),
		`limits: {cpu: "4", memory: 16Gi}`: wrapEach(`limits: {cpu: "4000", memory: `, "}",
			quoteEach("16Gi", "1Ti", "1e12", "17179869184", "16384Mi")...),
		`"0.0.0.0:53"`: quoteEach(":53", "localhost:53", "[::]:53", "[::1%lo]:53", "a.b:1", "1.2.3.4:65535", "1.2.3.4:65536",
			"1.2.3.4:+1", "1.2.3.4:053", "1.2.3.4", "ns:dns"), "[10.96.0.53]": wrapEach("[", "]",
			quoteEach("10.96.0.53", "fd00::1", "::ffff:10.0.0.1", "fe80::1%eth0", "10.96.0.053", "1.2.3")...),
		"maxUnavailable: 1": {
			"maxUnavailable: 2", "maxUnavailable: 0x1", "maxUnavailable: +1", "maxUnavailable: 1.0", "maxUnavailable: \"1\"",
		},
		"{replicas: 1, soak: 5m}": {"{replicas: 0}", "{replicas: 9, soak: 1s}", "{}", "{soak: 1h}"},
		"{failure: region, voters: 5, whileUpdating: zone}": {
			"{}", "{failure: none}", "{voters: 3}", "{failure: zone, voters: 9}", "{model: ranges}", "{whileUpdating: none}",
		},
		"[us-west1, us-east1, europe-west1]": {"[us-east1, us-west1, europe-west1]", "[europe-west1, us-east1, us-west1]", "[us-east1]"},
		"[us-east1-b, us-east1-c, us-east1-d]": wrapEach("[", ", us-east1-c]",
			append(quoteEach(append(names, "a.b", "A.b_C", "1")...), numbers...)...),
		`requests: {cpu: "4", memory: 16Gi}`: wrapEach("requests: {cpu: ", ", memory: 17179869184}", numbers...),
		"{zone: podLabel}":                   {"{}", "{zone: none}", "{zone: statefulSetPerZone}"},
		"network: {mode: flat}":              {"network: {}", "network: {mode: mcs}"},
		"cockroachdb/cockroach:v25.4.1": quoteEach("a", "a:b", "a/b/c:d", "localhost:5000/a:1", "a@sha256:"+strings.Repeat("a", 64),
			"docker.io/a:B_c.d-e"),
	}
	for _, publisher := range rfc2136PublisherVariants() {
		at := `- serve: {listen: "0.0.0.0:53"}`
		out[at] = append(out[at], "- rfc2136: "+publisher)
	}
	for _, more := range []string{"podCIDRs: [%s]", "apiServer: %s"} {
		field, _, _ := strings.Cut(more, ":")
		for _, value := range map[string][]string{
			"podCIDRs":  {"10.1.0.0/16", "fd00:1::/48", "FD00:1::/48", "10.1.0.1/16", "10.1.0.0/33", "::ffff:10.1.0.0/112"},
			"apiServer": {"https://a", "HTTPS://a:1/", "https://[::1]:6443", "http://a", "https://u:p@a"},
		}[field] {
			at := "          replicas: 3\n"
			out[at] = append(out[at], at+"          "+strings.Replace(more, "%s", quoteEach(value)[0], 1)+"\n")
		}
	}
	return out
}

func quoteEach(values ...string) []string { return wrapEach(`"`, `"`, values...) }

func wrapEach(before, after string, values ...string) []string {
	var out []string
	for _, v := range values {
		out = append(out, before+v+after)
	}
	return out
}

func TestSchemaIsNotStricterThanParse(t *testing.T) {
	bank, s := string(mustReadFile(t, "../testdata/good/bank.yaml")), mustCompileSchema(t)
	all := fieldValueVariants()
	for old := range all {
		if !strings.Contains(bank, old) {
			t.Fatalf("the good topology has no %q", old)
		}
	}
	accepts := func(text string) (taken bool, err error) {
		if _, problems := Parse([]byte(text), ""); len(problems.Errors()) > 0 {
			return false, nil
		}
		return true, s.Validate(yamlToJSONValue(t, []byte(text)))
	}
	taken := 0
	for old, variants := range all { // each alone
		for _, variant := range variants {
			ok, err := accepts(strings.Replace(bank, old, variant, 1))
			if err != nil {
				t.Errorf("Parse accepts %q and the schema does not: %v", variant, err)
			}
			if ok {
				taken++
			}
		}
	}
	if taken < 80 {
		t.Errorf("Parse accepts only %d variants: too few for a meaningful test", taken)
	}
	if t.Failed() {
		return
	}
	rapid.Check(t, func(t *rapid.T) { // several at once
		text := bank
		for _, old := range slices.Sorted(maps.Keys(all)) {
			variants := all[old]
			if rapid.IntRange(0, 5).Draw(t, old) == 0 {
				text = strings.Replace(text, old, rapid.SampledFrom(variants).Draw(t, "variant of "+old), 1)
			}
		}
		if _, err := accepts(text); err != nil {
			t.Fatalf("Parse accepts it and the schema does not: %v\n%s", err, text)
		}
	})
}

// A partial snippet is first merged into the smallest topology.
func TestSchemaAcceptsDocsSnippets(t *testing.T) {
	s, blocks := mustCompileSchema(t), 0
	fence := regexp.MustCompile("(?s)```yaml\n(.*?)```")
	for _, root := range []string{"../../docs", "../../README.md"} {
		err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || filepath.Ext(path) != ".md" {
				return err
			}
			data, err := os.ReadFile(path)
			for _, match := range fence.FindAllSubmatch(data, -1) {
				var part map[string]any
				if err := yaml.Unmarshal(match[1], &part); err != nil {
					t.Errorf("%s: %v", path, err)
				}
				if part["spec"] == nil || part["kind"] != nil && part["kind"] != regions.Kind {
					continue
				}
				blocks++
				full := match[1]
				if part["kind"] == nil {
					full = mergeIntoSmallestTopology(t, part)
				}
				if _, problems := Parse(full, path); len(problems.Errors()) > 0 {
					t.Errorf("%s: %v\n%s", path, problems.Errors(), match[1])
				}
				if err := s.Validate(yamlToJSONValue(t, full)); err != nil {
					t.Errorf("%s: %v\n%s", path, err, match[1])
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if blocks == 0 {
		t.Error("the documentation shows no topology")
	}
}

// mergeIntoSmallestTopology merges the given spec fields into good/smallest.yaml, with its region renamed to one that the docs use.
func mergeIntoSmallestTopology(t *testing.T, part map[string]any) []byte {
	t.Helper()
	var full map[string]any
	smallest := bytes.ReplaceAll(mustReadFile(t, "../testdata/good/smallest.yaml"), []byte("berlin"), []byte("europe-west1"))
	if err := yaml.Unmarshal(smallest, &full); err != nil {
		t.Fatal(err)
	}
	fields, _ := part["spec"].(map[string]any)
	spec, _ := full["spec"].(map[string]any)
	maps.Copy(spec, fields)
	text, err := yaml.Marshal(full)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

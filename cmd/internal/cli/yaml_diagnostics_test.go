package cli

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const (
	inputTopology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: generic
  base: base
  components: [extra]
  patches: [{path: patch.yaml}]
  regions: [{name: east, clusters: [{name: use1, replicas: 3}]}]
`
	inputStatefulSet = `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: "db:1"}]}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: db}}
`
	inputComponent = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"
)

// validInputFiles returns one valid YAML file of each kind.
func validInputFiles(t *testing.T) map[string]string {
	t.Helper()
	bank, err := os.ReadFile("../../../docs/examples/bank/topology.yaml")
	assert.NilError(t, err)
	return map[string]string{
		"topology.yaml":            inputTopology,
		"bank.yaml":                string(bank[bytes.Index(bank, []byte("apiVersion")):]),
		"settings.yaml":            "log-level: warn\noutput: text\n",
		"drill.yaml":               "drill: region-loss\nlose: us-east1\n",
		"patch.yaml":               "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db, annotations: {a: b}}\n",
		"base/kustomization.yaml":  "resources: [db.yaml]\npatches: [{path: patch.yaml}]\n",
		"base/db.yaml":             inputStatefulSet,
		"base/patch.yaml":          "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db, annotations: {c: d}}\n",
		"extra/kustomization.yaml": inputComponent + "resources: [map.yaml]\n",
		"extra/map.yaml":           "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: extra}\n",
	}
}

// runWithFiles writes the files to a temporary directory and runs a command line. DIR stands for that directory in the command line and
// the output.
func runWithFiles(t *testing.T, files map[string]string, line string) (output string, code int) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		assert.NilError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		assert.NilError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	var out bytes.Buffer
	p := &process{in: strings.NewReader(""), out: &out, err: &out, env: func(string) string { return "" }, now: time.Now}
	args := strings.Fields(line)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "DIR", dir)
	}
	code = p.runCommandLine(t.Context(), args)
	return strings.ReplaceAll(out.String(), dir, "DIR"), code
}

func commandThatReadsFile(file string) string {
	if file == "drill.yaml" || file == "bank.yaml" {
		return "drill run DIR/drill.yaml --max-replicas 1 --dry-run -f DIR/bank.yaml" // the refusal is the last step before the clusters
	}
	return "validate --config DIR/settings.yaml -f DIR/topology.yaml"
}

func TestEveryYAMLFileInEveryEncoding(t *testing.T) {
	for file := range validInputFiles(t) {
		want, code := runWithFiles(t, validInputFiles(t), commandThatReadsFile(file))
		assert.Assert(t, code == 0 || strings.Contains(want, "--max-replicas"), want)
		for name, e := range sampling.Map(t, 2, map[string]encoding.Encoding{
			"UTF-8 with BOM": unicode.UTF8BOM,
			"UTF-16BE":       unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
			"UTF-16LE":       unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		}) {
			t.Run(file+" in "+name, func(t *testing.T) {
				files := validInputFiles(t)
				var err error
				files[file], err = e.NewEncoder().String(files[file])
				assert.NilError(t, err)
				got, _ := runWithFiles(t, files, commandThatReadsFile(file))
				assert.Equal(t, got, want)
			})
		}
	}
}

func TestEveryYAMLFileGetsTheSameDiagnosis(t *testing.T) {
	valid := validInputFiles(t)
	valid["kubeconfig"] = unreachableKubeconfig
	valid["coredns.yaml"] = "apiVersion: v1\nkind: ConfigMap\ndata: {Corefile: \".:53 {\\n}\"}\n"
	commands := map[string]string{
		"kubeconfig":   "status --kubeconfig DIR/kubeconfig -f DIR/bank.yaml",
		"coredns.yaml": "dns stub --cluster use1 --corefile DIR/coredns.yaml -f DIR/bank.yaml",
	}
	valid["bank.yaml"] = strings.Replace(valid["bank.yaml"], "    ttl:", "    authorities: [\"127.0.0.1:53\"]\n    ttl:", 1)
	for name, damage := range map[string]func(string) string{
		"fence":          func(s string) string { return "```yaml\n" + s + "```\n" },
		"no-break space": func(s string) string { return strings.Replace(s, ": ", ":\u00a0", 1) },
		"Latin-1":        func(s string) string { return s + "# Z\xfcrich\n" },
		"zero bytes":     func(s string) string { return strings.Join(strings.Split(s, ""), "\x00") },
		"escape":         func(s string) string { return s + "\x1b[0m" },
	} {
		for file := range valid {
			t.Run(name+" in "+file, func(t *testing.T) {
				files := maps.Clone(valid)
				files[file] = damage(files[file])
				want, found := load.DiagnoseText([]byte(files[file]), 0)
				assert.Assert(t, found)
				command, special := commands[file]
				if !special {
					command = commandThatReadsFile(file)
				}
				output, code := runWithFiles(t, files, command)
				assert.Equal(t, code, 10, output)
				assert.Assert(t, strings.Contains(output, want.Hint), output)
			})
		}
	}
}

// These files are valid YAML, so the character is detected only when their fields are decoded.
func TestZeroWidthSpaceInValidYAML(t *testing.T) {
	for _, test := range []struct {
		file, before string
		code         int
	}{
		{"topology.yaml", "profile", 10},
		{"settings.yaml", "output", 10},
		{"drill.yaml", "lose", 10},
		{"drill.yaml", "us-east1", 10},
		{"patch.yaml", "kind", 10},
		{"base/kustomization.yaml", "patches", 10},
		{"base/db.yaml", "metadata", 10},
		{"extra/kustomization.yaml", "resources", 10},
	} {
		files := validInputFiles(t)
		files[test.file] = strings.Replace(files[test.file], test.before, "\u200b"+test.before, 1)
		output, code := runWithFiles(t, files, commandThatReadsFile(test.file))
		assert.Equal(t, code, test.code, output)
		assert.Assert(t, strings.Contains(output, "U+200B"), "%s: %s", test.file, output)
	}
}

func TestValueThatStartsWithYAMLIndicator(t *testing.T) {
	for _, value := range []string{"@app", "%app", "`app`", "!app", "|app", ">app"} {
		for line, metadata := range map[int]string{3: "metadata: {name: " + value + "}", 4: "metadata:\n  name: " + value} {
			files := validInputFiles(t)
			files["topology.yaml"] = strings.Replace(inputTopology, "metadata: {name: db}", metadata, 1)
			errs := validationProblems(t, files).Errors()
			assert.Assert(t, len(errs) == 1, errs)
			assert.Check(t, errs[0].Line == line && strings.Contains(errs[0].Hint, "starts with "+value[:1]), "%s: %v", metadata, errs)
		}
	}
}

func TestPatchInFlowStyleAfterByteOrderMark(t *testing.T) {
	files := validInputFiles(t)
	files["extra/kustomization.yaml"] = inputComponent + "patches: [{path: p.yaml, target: {kind: StatefulSet}}]\n"
	files["extra/p.yaml"] = "\ufeff[{op: add, path: /spec/minReadySeconds, value: 5}]\n"
	errs := validationProblems(t, files).Errors()
	assert.Equal(t, len(errs), 0, errs)
}

// validationProblems runs validate and returns its problems.
func validationProblems(t *testing.T, files map[string]string) regions.Problems {
	t.Helper()
	output, _ := runWithFiles(t, files, "validate --output json -f DIR/topology.yaml")
	var result struct{ Problems regions.Problems }
	assert.NilError(t, json.NewDecoder(strings.NewReader(output)).Decode(&result), output)
	return result.Problems
}

func TestHelmChartErrorsSuggestHelmTemplate(t *testing.T) {
	const (
		base, component = "base/kustomization.yaml", "extra/kustomization.yaml"
		charts          = "helmCharts: [{name: db, repo: \"https://charts.example.com\"}]\n"
		globals         = "helmGlobals: {chartHome: charts}\n"
		own             = "resources: [db.yaml]\n"
		generator       = "{apiVersion: builtin, kind: HelmChartInflationGenerator, metadata: {name: db}, name: db}"
		overlay, added  = load.CodeOverlay, load.CodeInvalidComponent
	)
	for name, test := range map[string]struct {
		files map[string]string
		code  string // empty means valid
	}{
		"only a chart":        {map[string]string{base: charts}, overlay},
		"beside resources":    {map[string]string{base: own + globals + charts}, overlay},
		"deprecated field":    {map[string]string{base: "helmChartInflationGenerator: [{chartName: db}]\n"}, overlay},
		"generator file":      {map[string]string{base: "generators: [g.yaml]\n", "base/g.yaml": generator}, overlay},
		"inline generator":    {map[string]string{base: "generators: ['" + generator + "']\n"}, overlay},
		"nested base":         {map[string]string{base: "resources: [sub]\n", "base/sub/kustomization.yaml": charts}, overlay},
		"chart as a resource": {map[string]string{base: "resources: [../chart]\n", "chart/Chart.yaml": "name: db\n"}, overlay},
		"base is a chart":     {map[string]string{base: "", "base/Chart.yaml": "name: db\n"}, overlay},
		"generator directory": {map[string]string{
			base: own + "generators: [g]\n", "base/g/kustomization.yaml": "resources: [g.yaml]\n", "base/g/g.yaml": generator,
		}, overlay},
		"in a component":       {map[string]string{component: inputComponent + charts}, added},
		"component generator":  {map[string]string{component: inputComponent + "generators: [g.yaml]\n", "extra/g.yaml": generator}, added},
		"component is a chart": {map[string]string{component: "", "extra/Chart.yaml": "name: db\n"}, added},
		"no chart is listed":   {map[string]string{base: own + globals + "helmCharts: []\n"}, ""},
		"rendered in place":    {map[string]string{"base/Chart.yaml": "name: db\n"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			files := validInputFiles(t)
			maps.Copy(files, test.files)
			maps.DeleteFunc(files, func(_, text string) bool { return text == "" })
			errs := validationProblems(t, files).Errors()
			if test.code == "" {
				assert.Equal(t, len(errs), 0, errs)
				return
			}
			assert.Equal(t, len(errs), 1, errs)
			assert.Equal(t, errs[0].Code, test.code)
			assert.Assert(t, strings.Contains(errs[0].Message, "helm template"), errs)
		})
	}
}

// kustomize must not silently read only a part of such a file.
func TestPartlyReadableManifestsAreRejected(t *testing.T) {
	const second = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: second}\n"
	for _, file := range []string{"base/db.yaml", "extra/map.yaml"} {
		first := validInputFiles(t)[file]
		for name, text := range map[string]string{
			"carriage returns":         strings.ReplaceAll(first+"---\n"+second, "\n", "\r"),
			"a mark before a marker":   first + "\ufeff---\n" + second,
			"a mark before a key":      strings.Replace(first, "metadata:", "\ufeffmetadata:", 1),
			"a mark after a separator": first + "---\n\ufeff" + second,
		} {
			files := validInputFiles(t)
			files[file] = text
			output, code := runWithFiles(t, files, commandThatReadsFile(file))
			assert.Check(t, code == ExitInvalid && strings.Contains(output, filepath.Base(file)), "%s in %s: %s", name, file, output)
		}
	}
}

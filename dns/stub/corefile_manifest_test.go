package stub

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"
)

func indentLines(indent, text string) string {
	return indent + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n"+indent) + "\n"
}

// Adding and removing the entry restores the manifest byte for byte, in every supported layout.
func TestManifestRoundTrip(t *testing.T) {
	t.Parallel()
	const head = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: coredns # ours\n  namespace: kube-system\n"
	encoded, err := json.Marshal(kubeadmCorefile)
	if err != nil {
		t.Fatal(err)
	}
	block := head + "data:\n  Corefile: |\n" + indentLines("    ", kubeadmCorefile)
	other := strings.ReplaceAll(block, "name: coredns", "name: node-local-dns")
	for name, text := range map[string]string{
		"a Corefile":       kubeadmCorefile,
		"a comment in it":  "# from apiVersion: v1\n" + kubeadmCorefile,
		"a block":          block,
		"data first":       "data:\n    Corefile: |-\n" + indentLines("        ", kubeadmCorefile) + "    more: x\n\n# the rest\n" + head,
		"Windows":          strings.ReplaceAll(block, "\n", "\r\n"),
		"byte order mark":  byteOrderMark + block,
		"no final newline": strings.TrimSuffix(block, "\n"),
		"in quotes":        head + "data: {Corefile: " + string(encoded) + "} # ours\n",
		"JSON": `{"kind":"ConfigMap","apiVersion":"v1","data":{"é":"x","Corefile":` + string(encoded) +
			`},"metadata":{"name":"coredns"}}`,
		"JSON, tabs": "{\n\t\"apiVersion\": \"v1\",\n\t\"kind\": \"ConfigMap\",\n\t\"data\": {\n\t\t\"Corefile\": " +
			string(encoded) + "\n\t}\n}\n",
		"among others":          "---\napiVersion: v1\nkind: Service\nmetadata: {name: kube-dns}\n---\n" + block + "---\n",
		"a list":                "apiVersion: v1\nitems:\n- " + strings.TrimPrefix(indentLines("  ", block), "  ") + "kind: List\n",
		"another with one, too": other + "---\n" + block,
	} {
		configMap := ""
		if strings.HasPrefix(name, "another") {
			configMap = "coredns"
		}
		file, err := ParseCorefileSource(text, configMap)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		edit := mustPlan(t, corefileInput(file.Corefile, mustDelegationEntry(t, "10.96.0.53")))
		with, err := file.WithCorefile(edit.After)
		if err != nil || strings.Count(with, "quorate:begin") != 1 {
			t.Errorf("%s: %v\n%s", name, err, with)
			continue
		}
		again, err := ParseCorefileSource(with, configMap)
		if err != nil || again.Corefile != edit.After {
			t.Errorf("%s, again: %v\n%s", name, err, again.Corefile)
		}
		in := corefileInput(again.Corefile, mustDelegationEntry(t, "10.96.0.53"))
		in.Remove = true
		if without, err := again.WithCorefile(mustPlan(t, in).After); err != nil || without != text {
			t.Errorf("%s, removed: %v\n%q, was\n%q", name, err, without, text)
		}
	}
}

func TestManifestErrors(t *testing.T) {
	t.Parallel()
	const head = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: coredns}\n"
	const corefile = "data: {Corefile: \".:53 {\\n}\\n\"}\n"
	var output strings.Builder
	for _, test := range []struct{ name, text string }{
		{"another ConfigMap", strings.Replace(head, "coredns", "coredns-custom", 1) + "data: {a.server: x}\n"},
		{"a Deployment", "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: coredns}\n"},
		{"two of them", head + corefile + "---\n" + strings.Replace(head, "coredns", "node-local-dns", 1) + corefile},
		{"a failed export", ""},
		{"a failed export into a manifest", head + "data: {Corefile: \"# nothing\"}\n"},
		{"a template", head + "data:\n  Corefile: |\n{{ .Values.corefile }}\n"},
	} {
		_, err := ParseCorefileSource(test.text, "")
		if err == nil {
			t.Errorf("%s: no error", test.name)
		}
		fmt.Fprintf(&output, "%s: %v\n", test.name, err)
	}
	folded, err := ParseCorefileSource(head+"data:\n  Corefile: >\n    .:53 {\n\n    }\n", "")
	if err != nil {
		t.Fatal(err)
	}
	_, err = folded.WithCorefile("x {\n}\n")
	if err == nil {
		t.Error("folded: no error")
	}
	fmt.Fprintf(&output, "folded: %v\n", err)
	golden.Assert(t, output.String(), "errors-manifest.golden")
}

func TestManifestWithCarriageReturnsIsNotEdited(t *testing.T) {
	file, err := ParseCorefileSource("apiVersion: v1\rkind: ConfigMap\rdata:\r  Corefile: |\r    .:53 {\r    }\r", "")
	assert.NilError(t, err)
	_, err = file.WithCorefile(file.Corefile + "# more\n")
	assert.Assert(t, errors.As(err, new(*SyntaxError)), err)
}

package stub

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
)

func indented(margin, text string) string {
	return margin + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n"+margin) + "\n"
}

// Adding and removing the entry restores the manifest byte for byte, in every supported layout.
func TestManifest(t *testing.T) {
	t.Parallel()
	const head = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: coredns # ours\n  namespace: kube-system\n"
	encoded, err := json.Marshal(kubeadm)
	if err != nil {
		t.Fatal(err)
	}
	block := head + "data:\n  Corefile: |\n" + indented("    ", kubeadm)
	other := strings.ReplaceAll(block, "name: coredns", "name: node-local-dns")
	for name, text := range map[string]string{
		"a Corefile":       kubeadm,
		"a comment in it":  "# from apiVersion: v1\n" + kubeadm,
		"a block":          block,
		"data first":       "data:\n    Corefile: |-\n" + indented("        ", kubeadm) + "    more: x\n\n# the rest\n" + head,
		"Windows":          strings.ReplaceAll(block, "\n", "\r\n"),
		"byte order mark":  byteOrderMark + block,
		"no final newline": strings.TrimSuffix(block, "\n"),
		"in quotes":        head + "data: {Corefile: " + string(encoded) + "} # ours\n",
		"JSON": `{"kind":"ConfigMap","apiVersion":"v1","data":{"é":"x","Corefile":` + string(encoded) +
			`},"metadata":{"name":"coredns"}}`,
		"JSON, tabs": "{\n\t\"apiVersion\": \"v1\",\n\t\"kind\": \"ConfigMap\",\n\t\"data\": {\n\t\t\"Corefile\": " +
			string(encoded) + "\n\t}\n}\n",
		"among others":          "---\napiVersion: v1\nkind: Service\nmetadata: {name: kube-dns}\n---\n" + block + "---\n",
		"a list":                "apiVersion: v1\nitems:\n- " + strings.TrimPrefix(indented("  ", block), "  ") + "kind: List\n",
		"another with one, too": other + "---\n" + block,
	} {
		configMap := ""
		if strings.HasPrefix(name, "another") {
			configMap = "coredns"
		}
		file, err := ReadFile(text, configMap)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		edit := planned(t, corefileInput(file.Corefile, delegation(t, "10.96.0.53")))
		with, err := file.With(edit.After)
		if err != nil || strings.Count(with, "quorate:begin") != 1 {
			t.Errorf("%s: %v\n%s", name, err, with)
			continue
		}
		again, err := ReadFile(with, configMap)
		if err != nil || again.Corefile != edit.After {
			t.Errorf("%s, again: %v\n%s", name, err, again.Corefile)
		}
		in := corefileInput(again.Corefile, delegation(t, "10.96.0.53"))
		in.Remove = true
		if without, err := again.With(planned(t, in).After); err != nil || without != text {
			t.Errorf("%s, removed: %v\n%q, was\n%q", name, err, without, text)
		}
	}
}

func TestManifestErrors(t *testing.T) {
	t.Parallel()
	const head = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: coredns}\n"
	const corefile = "data: {Corefile: \".:53 {\\n}\\n\"}\n"
	var said strings.Builder
	for _, test := range []struct{ name, text string }{
		{"another ConfigMap", strings.Replace(head, "coredns", "coredns-custom", 1) + "data: {a.server: x}\n"},
		{"a Deployment", "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: coredns}\n"},
		{"two of them", head + corefile + "---\n" + strings.Replace(head, "coredns", "node-local-dns", 1) + corefile},
		{"a failed export", ""},
		{"a failed export into a manifest", head + "data: {Corefile: \"# nothing\"}\n"},
		{"a template", head + "data:\n  Corefile: |\n{{ .Values.corefile }}\n"},
	} {
		_, err := ReadFile(test.text, "")
		if err == nil {
			t.Errorf("%s: no error", test.name)
		}
		fmt.Fprintf(&said, "%s: %v\n", test.name, err)
	}
	folded, err := ReadFile(head+"data:\n  Corefile: >\n    .:53 {\n\n    }\n", "")
	if err != nil {
		t.Fatal(err)
	}
	_, err = folded.With("x {\n}\n")
	if err == nil {
		t.Error("folded: no error")
	}
	fmt.Fprintf(&said, "folded: %v\n", err)
	golden.Assert(t, said.String(), "errors-manifest.golden")
}

package suggest

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func TestComplete(t *testing.T) {
	t.Parallel()
	const file, kubeconfig = " -f 'a, `b`.yaml'", " --kubeconfig k"
	c := &Completer{
		Commands: []string{"apply", "sql", "recover", "status"}, ValueFlags: []string{"--lost"},
		Flags: []Flag{{[]string{"-f", "--file"}, "'a, `b`.yaml'"}, {[]string{"--kubeconfig"}, "k"}},
	}
	// § marks where both flags belong, and ¶ where only the second does.
	for _, marked := range []string{
		"run `quorate apply§`, then `quorate status --check§`.", "finish the update first: quorate apply§",
		"Next: quorate apply --new-ca§. Then wait", "remove it: quorate recover --lost a,b§; or wait: quorate status§\n",
		"Next steps:\n  quorate apply§   # install\n  quorate status§\n", "load it: `xz -dc 'x y' | quorate sql§ -- -f x`",
		"try: gzip -dc x | quorate sql§ < y", "(see: quorate status§)", "\x1b[33mfirst: quorate apply§\x1b[0m",
		"`quorate apply -f other.yaml¶`", "`quorate apply --file=other.yaml¶`", "`quorate sql --execute 'select 1; -f'§`",
		"run quorate apply is prose", "quorate apply  done", "error: quorate cannot restore it", "`quorate explain x`",
		"`quorate recover --lost`", "`quorate recover --lost=a§`",
		"kubectl¶ --context a get pv && kubectl¶ --context a delete pvc", "`kubectl¶ config get-contexts`", "as in kubectl exec",
		"\"see `quorate status`\" is no name; run `quorate apply§`", `event "use: quorate apply; kubectl --context a" occurred`,
		"type \"a\", run `quorate apply§`, and type \"b\"", "level=WARN msg=\"run `quorate apply§`\"",
		"`quorate apply --help`", "`quorate`", "`a` quorate status `b`", "the pod's log: quorate status§, or the node's",
	} {
		text := strings.NewReplacer("§", "", "¶", "").Replace(marked)
		want := strings.NewReplacer("§", file+kubeconfig, "¶", kubeconfig).Replace(marked)
		assert.Check(t, c.Complete(text) == want, "%q became %q", marked, c.Complete(text))
		assert.Check(t, c.Complete(want) == want, "%q became %q", want, c.Complete(want))
		assert.Check(t, strings.Join(c.Words(text), " ") == want, marked)
		assert.Check(t, (*Completer)(nil).Complete(text) == text)
	}
	assert.DeepEqual(t, c.Words("run `quorate sql`, or not"), []string{"run", "`quorate sql" + file + kubeconfig + "`,", "or", "not"})
}

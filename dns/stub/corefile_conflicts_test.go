package stub

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
)

// Each conflict causes a refusal or a note, with its line number.
func TestConflictingServerBlocks(t *testing.T) {
	t.Parallel()
	var output strings.Builder
	for _, test := range []struct {
		text    string
		refused bool
	}{
		{"bank.db.example.com {\n  forward . 1.1.1.1\n}\n", true},
		{"\nother:53 dns://Bank.DB.example.com.:53 {\n  whoami\n}\n", true},
		{"x,\nuse1.bank.db.example.com {\n  whoami\n}\n", true},
		{"db.example.com {\n  file /zones/db\n}\n", true},
		{". {\n  file /zones/db example.org example.com\n}\n", true},
		{"example.com {\n  route53 example.com.:Z1:Z2\n}\n", true},
		{". {\n  azure rg:db.example.com rg:x.org\n}\n", true},
		{". {\n  clouddns bank.db.example.com:project:z\n}\n", true},
		{". {\n  kubernetes example.com\n}\n", true},
		{"(s) {\n  forward bank.db.example.com 1.1.1.1\n}\n. {\n  import s\n}\n", true},
		{"bank.db.example.com:5353 {\n  whoami\n}\n", false},
		{"tls://bank.db.example.com {\n  whoami\n}\n", false},
		{". {\n  log\n}\n# bank.db.example.com {\n\"\" 10.0.0.0/8 2001:db8::/32 {\n whoami\n}\n", false},
		{"db.example.com {\n  forward . 1.1.1.1\n}\n", false},
		{"{$ZONE} {\n  whoami\n}\n. {\n}\nimport other/*\n", false},
		{". {\n  forward . 8.8.8.8\n}\nexample.com bank.db.example.co mybank.db.example.com {\nlog\n}", false},
		{".\nforward . 8.8.8.8\n", true},
		{"(s) {\n  log\n}\nimport s\n", true},
		{"(s) {\n  a.org {\n    log\n  }\n}\nimport s\n", false},
		{". {\n  template ANY ANY bank.db.example.com {\n    rcode REFUSED\n  }\n}\n", true},
	} {
		edit := mustPlan(t, corefileInput(test.text, mustDelegationEntry(t, "10.96.0.53")))
		if (edit.Refusal != nil) != test.refused || test.refused != (edit.State == Foreign) {
			t.Errorf("%s\n%s %v", test.text, edit.State, edit.Refusal)
		}
		fmt.Fprintf(&output, "%q\n", test.text)
		if edit.Refusal != nil {
			fmt.Fprintln(&output, "refused:", edit.Refusal)
		}
		for _, note := range edit.Notes {
			fmt.Fprintln(&output, "note:", note)
		}
	}
	golden.Assert(t, output.String(), "foreign.golden")
}

func TestCorefileSyntaxErrors(t *testing.T) {
	t.Parallel()
	var output strings.Builder
	for _, text := range []string{
		". {\n  log\n",
		". {\n  log\n}\n}\n",
		". {\n  log {\n  }\n  x \"abc\n}\n",
		"{\n  log\n}\n",
		". {\n  a }\n}\n",
		"x, {\n}\n",
		"# quorate:begin bank 123\n. {\n}\n",
		"# quorate:end bank\n",
		". {\n# quorate:begin bank 0\nerrors\n}",
		"# quorate:begin bank 0\n. {\n# quorate:end bank\nerrors\n}\n",
	} {
		_, err := Plan(corefileInput(text, mustDelegationEntry(t, "10.96.0.53")))
		if _, ok := errors.AsType[*SyntaxError](err); !ok {
			t.Errorf("%q: %v", text, err)
		}
		fmt.Fprintf(&output, "%q: %v\n", text, err)
	}
	golden.Assert(t, output.String(), "errors-corefile.golden")
}

func TestForwardingToSelfIsRefused(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		text, to string
		own      []netip.AddrPort
		loop     bool
	}{
		"its own Service":  {kubeadmCorefile, "10.96.0.10", []netip.AddrPort{mustParseServer("10.96.0.10")}, true},
		"its loopback":     {kubeadmCorefile, "127.0.0.1", nil, true},
		"where it listens": {".:53 {\n  bind 169.254.20.10\n  forward . 10.96.0.10\n}\n", "169.254.20.10", nil, true},
		"another port":     {kubeadmCorefile, "127.0.0.1:1053", nil, false},
	} {
		in := corefileInput(test.text, mustDelegationEntry(t, test.to))
		in.Own = test.own
		edit := mustPlan(t, in)
		loop, ok := errors.AsType[*LoopError](edit.Refusal)
		if ok != test.loop || (edit.Refusal != nil) != test.loop || ok && !strings.Contains(loop.Error(),
			mustParseServer(test.to).String()) {
			t.Errorf("%s: %v", name, edit.Refusal)
		}
		if wantNote := name == "another port"; wantNote != strings.Contains(strings.Join(edit.Notes, "\n"), "127.0.0.1:1053") {
			t.Errorf("%s: notes %q", name, edit.Notes)
		}
	}
}

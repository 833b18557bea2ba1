//go:build linux

package network

import (
	"context"
	"os"
	"path/filepath"
	"testing"
)

func TestForwardRules(t *testing.T) {
	const (
		drop   = "-P FORWARD DROP\n-A FORWARD -i qb02 -o qb02 -j ACCEPT\n"
		rule   = " FORWARD -i qb01 -o qb01 -j ACCEPT\n"
		script = "#!/bin/sh\nshift\nif [ $1 = -S ]; then echo \"$CHAIN\"; else echo \"$*\" >> \"$0.log\"; fi\n"
	)
	n := Network{Tag: "01"}
	for _, test := range []struct {
		name        string
		call        func(context.Context) error
		chain, want string
	}{
		{"policy ACCEPT needs no rule", n.EnsureForwardRules, "-P FORWARD ACCEPT\n", ""},
		{"policy DROP needs a rule", n.EnsureForwardRules, drop, "-I" + rule},
		{"the rule is added once", n.EnsureForwardRules, drop + "-A" + rule, ""},
		{"the rule is deleted after a policy change", n.DeleteForwardRules, "-P FORWARD ACCEPT\n-A" + rule, "-D" + rule},
		{"another sandbox keeps its rule", n.DeleteForwardRules, drop, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			for _, program := range []string{"iptables", "ip6tables"} { // the other one is not installed
				file := filepath.Join(t.TempDir(), program)
				t.Setenv("PATH", filepath.Dir(file))
				t.Setenv("CHAIN", test.chain)
				if err := os.WriteFile(file, []byte(script), 0o700); err != nil {
					t.Fatal(err)
				}
				err := test.call(t.Context())
				if got, _ := os.ReadFile(file + ".log"); err != nil || string(got) != test.want {
					t.Errorf("%s ran %q, want %q: %v", program, got, test.want, err)
				}
			}
		})
	}
}

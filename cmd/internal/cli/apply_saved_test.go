package cli

import "testing"

// Until the override flags are repeated, no program named in the topology may run. `apply --reapply FILE` is accepted even if
// the plan was saved without that flag.
func TestSavedPlanOverridesMustBeRepeated(t *testing.T) {
	t.Parallel()
	s := newBackupCommandFixture(t)
	for _, test := range []struct {
		saved, applied string
		code           int
	}{
		{"--force-manager helm --force-manager argocd", "", ExitInvalid},
		{"--force-manager helm --force-manager argocd", "--force-manager helm", ExitInvalid},
		{"--force-manager helm --force-manager argocd", "--force-manager argocd --force-manager helm", ExitUnsafe},
		{"--force-manager helm", "--force-manager helm --force-manager argocd", ExitInvalid},
		{"", "--force-manager helm", ExitInvalid},
		{"--new-ca", "", ExitInvalid},
		{"--new-ca", "--new-ca", ExitUnsafe},
		{"", "--new-ca", ExitInvalid},
		{"", "--rebuilt par1", ExitInvalid},
		{"", "--discard-volume par1/db-0", ExitInvalid},
		{"--reapply --expect-nodes", "", ExitInvalid},
		{"--reapply --expect-nodes", "--reapply", ExitInvalid},
		{"--reapply --expect-nodes", "--expect-nodes", ExitInvalid},
		{"--reapply --expect-nodes", "--expect-nodes --reapply", ExitUnsafe},
		{"", "--expect-nodes", ExitInvalid},
		{"", "--reapply", ExitUnsafe},
	} {
		if code, _, stderr, _ := s.runQuorate("plan -o DIR/db.plan " + test.saved); code != ExitOK {
			t.Fatalf("plan %s: exit %d\n%s", test.saved, code, stderr)
		}
		code, out, stderr, ran := s.runQuorate("apply DIR/db.plan " + test.applied)
		if code != test.code || ran != (code == ExitUnsafe) {
			t.Errorf("saved with %q, applied with %q: exit %d, want %d; queried: %t\n%s%s", test.saved, test.applied, code, test.code,
				ran, out, stderr)
		}
	}
}

package cli

import (
	"testing"

	"github.com/spf13/pflag"
	"gotest.tools/v3/assert"
)

func TestRehearseHasTheOverrideFlagsOfApply(t *testing.T) {
	t.Parallel()
	root := newCommandTree()
	apply, _, err := root.Find([]string{"apply"})
	assert.NilError(t, err)
	rehearse, _, err := root.Find([]string{"rehearse"})
	assert.NilError(t, err)
	var onlyApply []string
	apply.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if same := rehearse.Flag(flag.Name); same == nil || same.Usage != flag.Usage {
			onlyApply = append(onlyApply, flag.Name)
		}
	})
	// These concern prompts, reports and checks of real clusters. None overrides a refusal of the plan.
	assert.DeepEqual(t, onlyApply, []string{
		"auto-approve", "dry-run", "expect-digest", "notify-command", "owner", "report", "require-owner", "skip-preflight",
		"sync-timeout", "wait-for-sync",
	})
}

package cli

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// refuseRepeatedTargets rejects a second value for the single-valued flags that name what a command acts on. Otherwise the command would
// report success after acting only on the last one. Other flags can be repeated to override a setting.
func refuseRepeatedTargets(cmd *cobra.Command) {
	for _, name := range []string{"clean-up", "cluster", "declare-lost", "execute", "lose", "mode", "replace", "replica", "revoke"} {
		if flag := cmd.Flags().Lookup(name); flag != nil && flag.Value.Type() == "string" {
			flag.Value = singleValue{flag.Value, flag}
		}
	}
	for _, child := range cmd.Commands() {
		refuseRepeatedTargets(child)
	}
}

type singleValue struct {
	pflag.Value
	flag *pflag.Flag
}

// Set accepts the same value again, because shell completion parses the command line twice.
func (v singleValue) Set(value string) error {
	if v.flag.Changed && value != v.String() {
		return fmt.Errorf("--%s takes only one value, so run the command once for each", v.flag.Name)
	}
	return v.Value.Set(value)
}

package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// shadowOutputFlag lets -o be a path in the commands that define it, by giving them an --output without a shorthand.
func shadowOutputFlag(cmd *cobra.Command) {
	if flags := cmd.Flags(); flags.ShorthandLookup("o") != nil && flags.Lookup("output") == nil {
		global := cmd.Root().PersistentFlags().Lookup("output")
		flags.String(global.Name, global.DefValue, global.Usage)
	}
	for _, child := range cmd.Commands() {
		shadowOutputFlag(child)
	}
}

// rewordExclusiveFlagsError rewords Cobra's error for mutually exclusive flags, which has no type of its own. Other errors are returned
// unchanged.
func rewordExclusiveFlagsError(err error) error {
	_, flags, found := strings.Cut(err.Error(), "none of the others can be; [")
	flags, _, _ = strings.Cut(flags, "]")
	names := strings.Fields(flags)
	if !found || len(names) < 2 {
		return err
	}
	last := len(names) - 1
	return fmt.Errorf("--%s and --%s cannot be used together", strings.Join(names[:last], ", --"), names[last])
}

package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/cmd/internal/failure"
)

// refuseMissingFlagValue rejects a flag that needs a value and is followed by another flag, which the parser would take for that value.
func refuseMissingFlagValue(cmd *cobra.Command, args []string) error {
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end]
	}
	for i := 0; i+1 < len(args) && !cmd.DisableFlagParsing; i++ {
		flag := findFlag(cmd, args[i])
		if flag == nil || flag.NoOptDefVal != "" {
			continue
		}
		i++
		if next, _, _ := strings.Cut(args[i], "="); findFlag(cmd, next) != nil || strings.HasPrefix(next, "--") && isFlagName(next) {
			kind, _ := pflag.UnquoteUsage(flag)
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("--%s needs a value, but is followed by %s", flag.Name, next)),
				fmt.Sprintf("write `--%[1]s %[2]s`. For a value that looks like a flag, write `--%[1]s=%[2]s`",
					flag.Name, strings.ToUpper(kind)))
		}
	}
	return nil
}

// findFlag returns nil unless the argument is exactly the name or the shorthand of one of the command's flags.
func findFlag(cmd *cobra.Command, arg string) (found *pflag.Flag) {
	for _, flags := range []*pflag.FlagSet{cmd.InheritedFlags(), cmd.LocalFlags()} {
		flags.VisitAll(func(f *pflag.Flag) {
			if arg == "--"+f.Name || f.Shorthand != "" && arg == "-"+f.Shorthand {
				found = f
			}
		})
	}
	return found
}

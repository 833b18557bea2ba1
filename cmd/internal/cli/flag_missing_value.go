package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/cmd/internal/failure"
)

// leadingFlagPattern captures the name of a long flag, or a shorthand, without its value. It does not match `-` or a negative number.
var leadingFlagPattern = regexp.MustCompile(`^(?:(--[a-z0-9][a-z0-9-]*)(?:=|$)|(-[a-zA-Z]))`)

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
		if next := leadingFlagPattern.FindStringSubmatch(args[i]); next != nil {
			kind, _ := pflag.UnquoteUsage(flag)
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("--%s needs a value, but is followed by %s", flag.Name,
				next[1]+next[2])),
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

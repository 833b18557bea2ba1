package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
)

func completionCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "completion bash|zsh|fish|powershell",
		Short: "Print a shell completion script",
		Long: "Print the completion script for a shell.\n\nThe script completes commands, flags and flag values, including the region " +
			"and cluster names in the topology file (-f). Source it for the current session, or install it in your shell's completion " +
			"directory. Bash requires the bash-completion package.",
		Example: "  source <(quorate completion bash)\n" +
			"  quorate completion bash > /etc/bash_completion.d/quorate\n" +
			"  quorate completion zsh > \"${fpath[1]}/_quorate\"\n" +
			"  quorate completion fish > ~/.config/fish/completions/quorate.fish\n" +
			"  quorate completion powershell | Out-String | Invoke-Expression",
		ValidArgs: supportedShells(),
		Args:      validateShellArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := writeCompletionScript(cmd.Root(), args[0], a.out); err != nil {
				return fmt.Errorf("cannot print the completion script for %s: %w", args[0], err)
			}
			return nil
		},
	}
}

func supportedShells() []cobra.Completion {
	return []cobra.Completion{"bash", "zsh", "fish", "powershell"}
}

func validateShellArg(cmd *cobra.Command, args []string) error {
	known := strings.Join(supportedShells(), ", ")
	switch {
	case len(args) != 1:
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("`%s` expects one shell name, but got %d arguments", cmd.CommandPath(),
			len(args))),
			"specify one of: "+known)
	case !slices.Contains(supportedShells(), args[0]):
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("unsupported shell %q", args[0])), "specify one of: "+known)
	}
	return nil
}

func writeCompletionScript(root *cobra.Command, shell string, out io.Writer) error {
	switch shell {
	case "bash":
		return root.GenBashCompletionV2(out, true)
	case "zsh":
		return root.GenZshCompletion(out)
	case "fish":
		return root.GenFishCompletion(out, true)
	case "powershell":
		return root.GenPowerShellCompletionWithDesc(out)
	}
	return errors.New("unknown shell " + shell)
}

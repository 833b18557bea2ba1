package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/explain"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
)

func explainCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "explain NAME",
		Short: "Explain a code, a topology field or an alert, or print a runbook",
		Long: "Print the reference entry for a topology field, or for the code of a refusal, validation problem, state, check, " +
			"warning or obstacle. A number is an exit code.\n\nFor an alert, print its runbook. NAME can also be a runbook, guide or " +
			"reference page, such as runbooks/lost-node or guides/gitops, with an optional #section.\n\nThe manual is built " +
			"into quorate, so the command needs no topology file, cluster or network.",
		Example: "  quorate explain breaks-promise\n  quorate explain spec.rollout.soak\n  quorate explain spec\n  quorate explain 17\n" +
			"  quorate explain QuorateNodeLost\n  quorate explain guides/troubleshooting",
		Args: exactlyOneArg("one code, topology field, alert or page"),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
			all, _ := explain.Load() // the command itself reports an error
			return all.Names(), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error { return printExplanation(a, args[0]) },
	}
}

func printExplanation(a *app, query string) error {
	all, err := explain.Load()
	if err != nil {
		return err
	}
	switch found := all.Find(query); {
	case len(found) == 0:
		hint := "copy the code from the message. `quorate explain spec` lists the topology's fields, and " +
			"`quorate explain guides/troubleshooting` lists the runbooks"
		page, _, _ := strings.Cut(query, "#")
		names := lists.Map(all.Names(), func(name string) string { return strings.TrimPrefix(name, "spec.") })
		if near := texts.ClosestName(strings.TrimPrefix(page, "spec."), names); near != "" && page != "" {
			hint = "did you mean `quorate explain " + near + "`?"
		}
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("%.80q is not a known code, topology field, alert or page", query)), hint)
	case a.wantsJSON():
		return view.WriteExplanationsJSON(a.out, found)
	default:
		view.WriteExplanations(a.out, a.stdoutStyle(), found)
		return nil
	}
}

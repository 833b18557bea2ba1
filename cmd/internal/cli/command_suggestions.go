package cli

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
)

// firstExamplePattern matches the first command of an example, with its continuation lines.
var firstExamplePattern = regexp.MustCompile(`(?m)^ +[^#\s](.*\\\n)*.*`)

// setGroupHelp derives the description and examples of a command that only has subcommands. helpText adds the list of subcommands.
func setGroupHelp(cmd *cobra.Command) {
	cmd.Long = cmd.Short + "."
	var examples []string
	for _, child := range cmd.Commands() {
		if first := firstExamplePattern.FindString(child.Example); first != "" {
			examples = append(examples, first)
		}
	}
	cmd.Example = strings.Join(examples, "\n")
}

// unknownCommandError returns the error for an unknown command, with a suggestion if there is one.
func unknownCommandError(cmd *cobra.Command, args []string) error {
	err := failure.InvalidInput(fmt.Errorf("unknown command %q for \"%s\"", args[0], cmd.CommandPath()))
	next := fmt.Sprintf("see `%s --help`", cmd.CommandPath())
	if cmd.SuggestionsMinimumDistance <= 0 {
		cmd.SuggestionsMinimumDistance = 2 // cobra sets this default only in its own lookup
	}
	suggestions := cmd.SuggestionsFor(strings.Join(args[:min(2, len(args))], " ")) // try two words first, as in kubectl's "rollout undo"
	if advice, ok := commandAlternatives()[args[0]]; ok && !cmd.HasParent() && (len(args) == 1 || len(suggestions) == 0) {
		return failure.WithHint(err, advice)
	}
	if len(suggestions) == 0 {
		suggestions = cmd.SuggestionsFor(args[0])
	}
	if len(suggestions) > 0 {
		next = fmt.Sprintf("did you mean `%s %s`? Otherwise %s", cmd.CommandPath(), strings.Join(suggestions, "` or `"), next)
	}
	return failure.WithHint(err, next)
}

// commandAlternatives maps top-level commands that users expect from other tools to advice on what to run instead.
func commandAlternatives() map[string]string {
	const (
		install = "to install the database, create a topology file with `quorate init`, then run `quorate apply`"
		upgrade = "to upgrade the database, change spec.image in the topology file, then run `quorate plan` and `quorate apply`"
		expand  = "to expand volumes, increase spec.storage.size in the topology file and run `quorate apply`. To change the number of " +
			"replicas, run `quorate scale`"
		evacuate = "to move leadership out of a region and stop its replicas, run `quorate region evacuate REGION`"
		status   = "to show the replicas and their health, run `quorate status`"
	)
	return map[string]string{
		"install": install, "deploy": install, "upgrade": upgrade, "resize": expand, "expand": expand, "evacuate": evacuate,
		"get": status, "describe": status + ". For the details of a past run, use `quorate history RUN`",
		"update":    "edit the topology file (spec.image for a new database version), then run `quorate plan` and `quorate apply`",
		"diff":      "to show what would change, run `quorate plan`",
		"uninstall": "to uninstall the database, run `quorate destroy`",
		"delete":    "to uninstall the database, run `quorate destroy`. To delete retained PVCs, run `quorate volumes delete`",
		"failover": "to move only the leader, run `quorate switchover REGION`; " + evacuate + ". To test a failover, run `quorate drill " +
			"run failover-failback --lose REGION`",
		"drain": evacuate + ". To drain a node, use `kubectl drain`",
		"decommission": "to decommission replicas, scale down with `quorate scale CLUSTER=N`. To replace a failed replica, run `quorate " +
			"replace CLUSTER/POD`",
		"restore": "to restore an evacuated region, run `quorate region restore REGION`. To revert a change, run `quorate rollback`. To " +
			"restore a snapshot, run `quorate backup restore FILE`",
		"rollout": "to roll out a change, run `quorate apply`. The equivalents of `kubectl rollout` are `quorate status`, `quorate " +
			"history`, `quorate pause`, `quorate resume` and `quorate rollback`",
	}
}

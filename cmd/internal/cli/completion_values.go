package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// registerCompletions adds shell completion to cmd and its subcommands. Completions are derived from the help text, so a new command
// needs no extra code: flag values from the placeholder in the usage (`cluster`, `region`, `file`, `directory`), and arguments from the
// use line (REGION, CLUSTER, CLUSTER/POD, FILE, DIRECTORY). Completions that a command defines itself are kept.
func (a shellCompleter) registerCompletions(cmd *cobra.Command) {
	complete := func(flag *pflag.Flag) { a.registerFlagCompletion(cmd, flag) }
	cmd.LocalNonPersistentFlags().VisitAll(complete)
	cmd.PersistentFlags().VisitAll(complete)
	if cmd.ValidArgsFunction == nil && len(cmd.ValidArgs) == 0 && !cmd.HasSubCommands() {
		cmd.ValidArgsFunction = a.argumentCompletion(cmd.Use)
	}
	for _, child := range cmd.Commands() {
		a.registerCompletions(child)
	}
}

type shellCompleter struct{ *app }

func (a shellCompleter) registerFlagCompletion(cmd *cobra.Command, flag *pflag.Flag) {
	if _, registered := cmd.GetFlagCompletionFunc(flag.Name); registered || flag.NoOptDefVal != "" {
		return
	}
	if complete := a.flagValueCompletion(flag); complete != nil {
		_ = cmd.RegisterFlagCompletionFunc(flag.Name, complete) // fails only for an unknown or already registered flag
	}
}

// flagValueCompletion returns nil for file names, which the shell completes by default.
func (a shellCompleter) flagValueCompletion(flag *pflag.Flag) cobra.CompletionFunc {
	switch flag.Name {
	case "output":
		return cobra.FixedCompletions([]cobra.Completion{"json", "text"}, cobra.ShellCompDirectiveNoFileComp)
	case "log-level":
		return cobra.FixedCompletions([]cobra.Completion{"debug", "info", "warn", "error"},
			cobra.ShellCompDirectiveNoFileComp|cobra.ShellCompDirectiveKeepOrder)
	case "lose":
		return a.completionFromTopology(func(t *regions.Topology) (out []string) {
			for _, r := range t.Spec.Regions {
				out = append(out, r.Name)
			}
			return append(out, replicaNames(t)...)
		})
	case assumeSafeFlag:
		return cobra.FixedCompletions(planner.AssumableChecks(), cobra.ShellCompDirectiveNoFileComp)
	case "mode":
		return cobra.FixedCompletions(strings.Split(rbacModeNames(), ", "), cobra.ShellCompDirectiveNoFileComp)
	}
	value, _ := pflag.UnquoteUsage(flag)
	return a.placeholderCompletion(value, "")
}

// argumentCompletion returns the completion for a use line such as `scale REGION|CLUSTER=N ...`.
func (a shellCompleter) argumentCompletion(use string) cobra.CompletionFunc {
	var placeholder, suffix string
	flagValue := false
	for _, word := range strings.Fields(use)[1:] {
		if !flagValue && !strings.HasPrefix(word, "-") && placeholder == "" && strings.Trim(word, ".[]") != "" {
			placeholder = word
		}
		flagValue = strings.HasPrefix(word, "-")
	}
	if strings.Contains(placeholder, "=") {
		suffix = "="
	}
	if placeholder == "" {
		return cobra.NoFileCompletions
	}
	return a.placeholderCompletion(placeholder, suffix)
}

// placeholderCompletion returns the completion for a placeholder, or nil for file names. The suffix, such as "=", is appended to region
// and cluster names.
func (a shellCompleter) placeholderCompletion(placeholder, suffix string) cobra.CompletionFunc {
	word := strings.Trim(strings.ToLower(placeholder), "[].")
	clusters, includeRegions := strings.Contains(word, "cluster"), strings.Contains(word, "region")
	switch {
	case word == "cluster/pod":
		return a.completeReplicaArg
	case includeRegions && strings.HasSuffix(word, "/pod"):
		return func(cmd *cobra.Command, args []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
			names, _ := a.regionOrClusterCompletion(true, false, "")(cmd, args, prefix)
			replicas, directive := a.completeReplicaArg(cmd, args, prefix)
			return append(names, replicas...), directive
		}
	case clusters || includeRegions:
		return a.regionOrClusterCompletion(includeRegions, clusters, suffix)
	case word == "run":
		return a.completionFromTopology(a.localRunIDs)
	case strings.Contains(word, "file"):
		return nil
	case strings.Contains(word, "dir"):
		return cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)
	}
	return cobra.NoFileCompletions
}

// regionOrClusterCompletion completes region names, cluster names or both. It offers nothing if the topology cannot be read.
func (a shellCompleter) regionOrClusterCompletion(includeRegions, clusters bool, suffix string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
		directive := cobra.ShellCompDirectiveNoFileComp
		if suffix != "" {
			directive |= cobra.ShellCompDirectiveNoSpace
		}
		taken := map[string]bool{}
		for _, argument := range given {
			name, _, _ := strings.Cut(argument, "=")
			taken[name] = true
		}
		var out []cobra.Completion
		offer := func(name, description string) {
			if name != "" && !taken[name] && strings.HasPrefix(name+suffix, prefix) {
				out = append(out, cobra.CompletionWithDesc(name+suffix, description))
			}
		}
		for _, region := range a.loadPartialTopology(cmd).Spec.Regions {
			if includeRegions {
				offer(region.Name, "region")
			}
			for _, cluster := range region.Clusters {
				if clusters {
					offer(cluster.Name, "cluster in "+region.Name)
				}
			}
		}
		return out, directive
	}
}

// completeReplicaArg completes a command's only argument with the replicas in the topology.
func (a shellCompleter) completeReplicaArg(cmd *cobra.Command, args []string, text string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return a.completionFromTopology(replicaNames)(cmd, args, text)
}

func replicaNames(t *regions.Topology) (out []string) {
	for _, r := range t.Replicas() {
		out = append(out, r.ID.String())
	}
	return out
}

func (a shellCompleter) completionFromTopology(candidates func(*regions.Topology) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return slices.DeleteFunc(candidates(a.loadPartialTopology(cmd)), func(name string) bool {
				return !strings.HasPrefix(name,
					prefix)
			}),
			cobra.ShellCompDirectiveNoFileComp
	}
}

// localRunIDs returns the deployment's runs that started on this machine.
func (a shellCompleter) localRunIDs(t *regions.Topology) []string {
	if a.session == nil || t.Metadata.Name == "" {
		return nil
	}
	return a.session.ListLocalRuns(t.Metadata.Name)
}

// loadPartialTopology returns as much of the topology as can be parsed, because the user may still be editing the file.
func (a shellCompleter) loadPartialTopology(cmd *cobra.Command) *regions.Topology {
	if a.loadSettings(cmd) != nil { // use the flags of the line being completed, not those of cobra's hidden command
		return &regions.Topology{}
	}
	file := a.settings.GetString("file")
	data, err := session.ReadFile(cmd.Context(), file, a.session.AlsoRead...)
	if err != nil {
		return &regions.Topology{}
	}
	if t, _ := load.Parse(data, file); t != nil {
		return t
	}
	return &regions.Topology{}
}

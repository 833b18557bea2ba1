package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/planner"
)

// renamedFlags maps the previous name of each renamed flag to its current name. The previous names remain as hidden aliases.
func renamedFlags() map[string]string {
	return map[string]string{
		"again": "reapply", "without": "exclude-region", "instead": "abandon-previous", "take-back": "undo",
		"take-from": "adopt-manager", "take-over": "overwrite", "leave-claims": "keep-pvc-names", "new-disks": "new-volumes-only",
		"restart-to-grow": "restart-to-expand", "lose-disk": "discard-volume", "home": "lease-cluster", "forget": "prune",
		"ask": "probe", "at-most": "max-replicas", "lasts": "duration", "recover": "max-recovery-time",
		"writes-lost": "max-lost-writes", "watch": "observe", "away": "outage-duration", "restart": "restart-time",
		"zone": "dns-zone", "authority": "dns-authority",
	}
}

// addFlagAliases makes cmd and its subcommands accept the previous names of their flags, and resolves the two meanings of -o.
// An alias is normalised to the current name while parsing, so both names set the same flag.
func addFlagAliases(cmd *cobra.Command) {
	flags := cmd.Flags()
	aliases := map[string]string{}
	for previous, current := range renamedFlags() {
		if flags.Lookup(current) != nil {
			aliases[previous] = current
		}
	}
	flags.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if current, ok := aliases[name]; ok {
			name = current
		}
		return pflag.NormalizedName(name)
	})
	if flags.ShorthandLookup("o") != nil && flags.Lookup("output") == nil {
		// Here -o is a path, so shadow the global --output with a flag that has no shorthand.
		global := cmd.Root().PersistentFlags().Lookup("output")
		flags.String(global.Name, global.DefValue, global.Usage)
	}
	for _, child := range cmd.Commands() {
		addFlagAliases(child)
	}
}

// overrideFlags returns the override flags of a saved plan, with their values, under their current names.
func overrideFlags(basis planner.Baseline) []string {
	flags := basis.OverrideFlags()
	for i, flag := range flags {
		name, _, _ := strings.Cut(strings.TrimPrefix(flag, "--"), " ")
		if current, ok := renamedFlags()[name]; ok {
			flags[i] = strings.Replace(flag, name, current, 1)
		}
	}
	slices.Sort(flags)
	return flags
}

// drillFieldForFlag returns the drill file field for a flag. Drill files use the previous names of renamed flags, because existing files
// and scheduled drills contain them.
func drillFieldForFlag(flag string) string {
	for previous, current := range renamedFlags() {
		if current == flag {
			return previous
		}
	}
	return flag
}

// flagForDrillField is the inverse of drillFieldForFlag.
func flagForDrillField(field string) string {
	if current, ok := renamedFlags()[field]; ok {
		return current
	}
	return field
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

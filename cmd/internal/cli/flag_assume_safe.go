package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/planner"
)

const assumeSafeFlag = "assume-safe"

// addAssumeSafeFlag adds the override for unknown results. Like the other overrides, it has no environment variable or configuration key.
func addAssumeSafeFlag(cmd *cobra.Command) {
	cmd.Flags().Var(&checkNames{}, assumeSafeFlag, "run steps although the result of the safety check `NAME` is unknown (repeatable). "+
		"Only replication-slots is also overridden if it is unsafe, which can lose logical slots")
}

const (
	expectUnavailableFlag  = "expect-unavailable"
	expectUnavailableUsage = "repair sick replicas even if that makes the database unavailable"
)

// addRepairOutageFlag adds the override for a repair that stops a needed replica.
func addRepairOutageFlag(cmd *cobra.Command) {
	cmd.Flags().Bool(expectUnavailableFlag, false, expectUnavailableUsage)
}

// expectsOutageForRepair ignores the flag of an evacuation or a drill, which has the same name but accepts another outage.
func expectsOutageForRepair(cmd *cobra.Command) bool {
	flag := cmd.Flags().Lookup(expectUnavailableFlag)
	return flag != nil && flag.Usage == expectUnavailableUsage && flag.Value.String() == "true"
}

// assumedSafeChecks returns the value of --assume-safe, sorted, or nil if the command lacks the flag.
func assumedSafeChecks(cmd *cobra.Command) []string {
	if flag := cmd.Flags().Lookup(assumeSafeFlag); flag != nil {
		return sortedUnique(*flag.Value.(*checkNames))
	}
	return nil
}

// checkNames is a flag value that accepts only the checks that can be overridden.
type checkNames []string

func (n *checkNames) String() string { return strings.Join(*n, ",") }
func (*checkNames) Type() string     { return "stringArray" }

func (n *checkNames) Set(name string) error {
	if !slices.Contains(planner.AssumableChecks(), name) {
		return fmt.Errorf("specify the check that quorate reported as unknown, one of: %s", strings.Join(planner.AssumableChecks(), ", "))
	}
	*n = append(*n, name)
	return nil
}

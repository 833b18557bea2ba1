package command

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/containers"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// withContainersManager calls do while holding the sandbox's lock. It fails unless the sandbox runs real containers.
func (a containerCommands) withContainersManager(
	ctx context.Context, commandName string, do func(context.Context, containers.Manager, *state.Spec) error,
) error {
	ctx, cancel := a.contextWithTimeout(ctx)
	defer cancel()
	return a.withSandboxLock(ctx, func() error {
		spec, err := a.dir.LoadSpec()
		if err != nil {
			return err
		}
		if err := a.requireContainersRuntime(spec, commandName); err != nil {
			return err
		}
		return do(ctx, containers.Manager{Dir: a.dir, Binaries: binaries.Set{Dir: spec.BinariesDir}}, spec)
	})
}

func (a containerCommands) newPartitionCommand() *cobra.Command {
	var oneWay bool
	cmd := &cobra.Command{
		Use:   "partition A B",
		Short: "Partition the network between two clusters or client hosts",
		Long: "Drop all traffic between A and B until you run `sandbox heal`. A and B are\n" +
			"clusters (control plane, nodes and pods) or client hosts. This machine can\n" +
			"still reach both. With --one-way, A cannot open connections to B, but B can\nstill open connections to A.",
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withContainersManager(cmd.Context(), "partition", func(ctx context.Context, m containers.Manager,
				spec *state.Spec,
			) error {
				if err := validatePartitionSides(spec, args); err != nil {
					return err
				}
				return a.applyPartitions(ctx, m, spec, addPartition(spec.Partitions, state.NetworkPartition{
					From: args[0], To: args[1],
					OneWay: oneWay,
				}))
			})
		},
	}
	cmd.Flags().BoolVar(&oneWay, "one-way", false, "block only new connections from A to B")
	return cmd
}

func (a containerCommands) newHealCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "heal [A B]",
		Short: "Remove the partition between A and B, or all partitions",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 0 && len(args) != 2 {
				return fmt.Errorf("heal: specify both sides of a partition, or no arguments to remove all partitions")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withContainersManager(cmd.Context(), "heal", func(ctx context.Context, m containers.Manager, spec *state.Spec) error {
				if len(args) == 0 {
					return a.applyPartitions(ctx, m, spec, nil)
				}
				if err := validatePartitionSides(spec, args); err != nil {
					return err
				}
				remaining := slices.DeleteFunc(slices.Clone(spec.Partitions),
					func(p state.NetworkPartition) bool { return p.IsBetween(args[0], args[1]) })
				return a.applyPartitions(ctx, m, spec, remaining)
			})
		},
	}
}

// validatePartitionSides requires two different clusters or client hosts.
func validatePartitionSides(spec *state.Spec, sides []string) error {
	layout, err := hosts.NewLayout(spec)
	if err != nil {
		return err
	}
	for _, side := range sides {
		if !slices.Contains(layout.PartitionSides(), side) {
			return fmt.Errorf("sandbox %s has no cluster or client host %q; available: %v", spec.Name, side, layout.PartitionSides())
		}
	}
	if sides[0] == sides[1] {
		return fmt.Errorf("cannot partition %q from itself; choose two of %v", sides[0], layout.PartitionSides())
	}
	return nil
}

// addPartition replaces any existing partition between the same sides, except that opposite one-way partitions can coexist.
func addPartition(current []state.NetworkPartition, added state.NetworkPartition) []state.NetworkPartition {
	kept := slices.DeleteFunc(slices.Clone(current), func(p state.NetworkPartition) bool {
		opposite := p.OneWay && added.OneWay && p.From != added.From
		return p.IsBetween(added.From, added.To) && !opposite
	})
	return append(kept, added)
}

// applyPartitions saves the partitions before it enforces them, so that `up` or a re-run can recover from a crash in between.
func (a containerCommands) applyPartitions(ctx context.Context, m containers.Manager, s *state.Spec, all []state.NetworkPartition) error {
	s.Partitions = all
	if err := a.dir.SaveSpec(s); err != nil {
		return err
	}
	return m.ApplyPartitions(ctx, s)
}

func (a containerCommands) newKillCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "kill NODE",
		Short: "Kill a node and its pods; `start` or `up` restarts it",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withContainersManager(cmd.Context(), "kill", func(ctx context.Context, m containers.Manager, spec *state.Spec) error {
				return m.KillNode(ctx, spec, args[0])
			})
		},
	}
}

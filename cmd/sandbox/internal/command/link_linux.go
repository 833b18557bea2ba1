package command

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/containers"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

const maxLinkRTT = 10 * time.Second

func (a containerCommands) newLinkCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "link",
		Short: "Set the latency and bandwidth between two clusters or client hosts",
		// Without Args and RunE, Cobra would print the help and exit with code 0 for `link A B`.
		Args: cobra.ArbitraryArgs,
		RunE: func(*cobra.Command, []string) error {
			return errors.New("link: run `sandbox link set A B --rtt 80ms --bandwidth 100mbit`, or `sandbox link reset [A B]`")
		},
		FParseErrWhitelist: cobra.FParseErrWhitelist{UnknownFlags: true},
	}
	cmd.AddCommand(a.newLinkSetCommand(), a.newLinkResetCommand(), a.newLinkServeCommand())
	return cmd
}

func (a containerCommands) newLinkSetCommand() *cobra.Command {
	var flags state.NetworkLink
	cmd := &cobra.Command{
		Use:   "set A B",
		Short: "Add latency or a bandwidth limit between A and B; omitted settings are unchanged",
		Long: "Add latency or a bandwidth limit between A and B until you run `sandbox link reset`.\n" +
			"A and B are clusters (control plane, nodes, pods and load balancers) or client\n" +
			"hosts. Traffic inside a cluster and from this machine is not affected. Omitted\nsettings are unchanged.",
		Example: "  sandbox link set use1 euw1 --rtt 80ms --bandwidth 100mbit",
		RunE: func(cmd *cobra.Command, args []string) error {
			hasRTT, hasBandwidth := cmd.Flags().Changed("rtt"), cmd.Flags().Changed("bandwidth")
			switch {
			case len(args) != 2:
				return errors.New("link set: specify two clusters or client hosts; `sandbox status` lists them")
			case !hasRTT && !hasBandwidth:
				return errors.New("link set: specify --rtt, --bandwidth or both, for example --rtt 80ms --bandwidth 100mbit")
			case flags.RTT < 0 || flags.RTT > maxLinkRTT:
				return fmt.Errorf("--rtt %s: use a duration from 0 to %s, such as 80ms", flags.RTT, maxLinkRTT)
			}
			return a.changeLinks(cmd.Context(), args, func(spec *state.Spec) {
				link := spec.FindLink(args[0], args[1])
				if hasRTT {
					link.RTT = flags.RTT
				}
				if hasBandwidth {
					link.Bandwidth = flags.Bandwidth
				}
				spec.SetLink(link)
			})
		},
	}
	cmd.Flags().DurationVar(&flags.RTT, "rtt", 0, "round-trip time to add, such as 80ms; each direction gets half")
	cmd.Flags().Var(&flags.Bandwidth, "bandwidth", "limit for each direction, in kbit, mbit or gbit per second, such as 100mbit")
	cmd.Flags().Lookup("bandwidth").DefValue = "" // an omitted flag does not mean unlimited
	return cmd
}

func (a containerCommands) newLinkResetCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "reset [A B]",
		Short: "Remove the latency and bandwidth limit between A and B, or of all links",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch len(args) {
			case 0:
				return a.changeLinks(cmd.Context(), nil, func(spec *state.Spec) { spec.Links = nil })
			case 2:
				unlimited := state.NetworkLink{A: args[0], B: args[1]}
				return a.changeLinks(cmd.Context(), args, func(spec *state.Spec) { spec.SetLink(unlimited) })
			}
			return errors.New("link reset: specify both sides of a link, or no arguments to reset all links")
		},
	}
}

// changeLinks validates the two sides, if any. It saves the links before it enforces them, so that `up` or a re-run can recover from a
// crash in between.
func (a containerCommands) changeLinks(ctx context.Context, sides []string, change func(*state.Spec)) error {
	if sides != nil && sides[0] == sides[1] {
		return fmt.Errorf("cannot link %q to itself; choose two different clusters or client hosts", sides[0])
	}
	return a.withContainersManager(ctx, "link", func(ctx context.Context, m containers.Manager, spec *state.Spec) error {
		if sides != nil {
			if err := validatePartitionSides(spec, sides); err != nil {
				return fmt.Errorf("%w; to create a client host, run `sandbox run --at HOST -- true`", err)
			}
		}
		change(spec)
		if err := a.dir.SaveSpec(spec); err != nil {
			return err
		}
		return m.ApplyLinks(ctx, spec)
	})
}

// newLinkServeCommand returns the hidden command that runs on the delay line's emulated host.
func (a containerCommands) newLinkServeCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "serve DIR",
		Short:  "Run the delay line of the sandbox in DIR (started by `link set`)",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		// Skip the lookup of the sandbox's directory, which is the argument.
		PersistentPreRunE: func(*cobra.Command, []string) error { return nil },
		RunE: func(cmd *cobra.Command, args []string) error {
			dir := state.Dir{Name: filepath.Base(args[0]), Path: args[0]}
			return containers.Manager{Dir: dir}.ServeDelayLine(cmd.Context(), a.stderr)
		},
	}
}

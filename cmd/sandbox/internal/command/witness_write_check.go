package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/writecheck"
)

// writeCheckCommands implements `sandbox witness`, a test client that checks etcd for lost writes.
type writeCheckCommands struct{ *app }

func (a writeCheckCommands) newWitnessCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "witness", Short: "Run a test client against etcd and check for lost writes"}
	cmd.AddCommand(a.newWriteLoopCommand(), a.newMarkPhaseCommand(), a.newCheckLostWritesCommand(), a.newWatchDNSCommand())
	return cmd
}

func (a writeCheckCommands) newWriteLoopCommand() *cobra.Command {
	w := &writecheck.Checker{Now: time.Now}
	var server, file string
	cmd := &cobra.Command{
		Use:   "write",
		Short: "Write and read continuously until interrupted, then verify all writes",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			net.DefaultResolver = writecheck.NewResolver(server) // the only way to configure gRPC's resolver
			out, err := os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
			if err != nil {
				return fmt.Errorf("open the witness log: %w", err)
			}
			defer func() { err = errors.Join(err, out.Close()) }()
			w.Log = out
			return w.Run(cmd.Context())
		},
	}
	cmd.Flags().StringSliceVar(&w.Endpoints, "endpoints", nil, "client `URLs` of the etcd members, using their DNS names")
	cmd.Flags().StringVar(&server, "dns", "", "DNS server to query, as `host:port` (default: from /etc/resolv.conf)")
	cmd.Flags().DurationVar(&w.WriteInterval, "pause", 20*time.Millisecond, "delay between writes")
	cmd.Flags().BoolVar(&w.RoundRobin, "round-robin", false, "use all connected members in turn, instead of one until a request fails")
	cmd.Flags().StringVar(&w.CertDir, "certificates", "", "`directory` containing ca.crt, client.witness.crt and "+
		"client.witness.key, if etcd requires TLS")
	cmd.Flags().StringVar(&file, "log", "witness.jsonl", "file to log every operation to")
	return cmd
}

func (a writeCheckCommands) newMarkPhaseCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "mark LOG PHASE",
		Short: "Mark the start of a phase in the log",
		Args:  cobra.ExactArgs(2),
		RunE: func(_ *cobra.Command, args []string) (err error) {
			file, err := os.OpenFile(args[0], os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
			if err != nil {
				return fmt.Errorf("open the witness log: %w", err)
			}
			defer func() { err = errors.Join(err, file.Close()) }()
			return writecheck.MarkPhase(file, time.Now(), args[1])
		},
	}
}

func (a writeCheckCommands) newCheckLostWritesCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "judge LOG",
		Short: "Summarise a log by phase; exit 1 if writes were lost or not verified",
		Args:  cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			file, err := os.Open(args[0])
			if err != nil {
				return fmt.Errorf("open the witness log: %w", err)
			}
			defer func() { _ = file.Close() }()
			return reportLostWrites(a.stdout, file, output)
		},
	}
	cmd.Flags().StringVar(&output, "output", "text", "text or json")
	return cmd
}

// totalPhaseName is the name in JSON output of the phase that covers the entire log.
const totalPhaseName = "all of it"

func reportLostWrites(out io.Writer, log io.Reader, output string) error {
	entries, err := writecheck.ReadLog(log)
	if err != nil {
		return err
	}
	phases := append(writecheck.AnalyzePhases(entries), writecheck.PhaseReport{Name: totalPhaseName, Report: writecheck.Analyze(entries,
		time.Time{}, time.Time{})})
	switch output {
	case "json":
		err = json.NewEncoder(out).Encode(phases)
	case "text":
		err = writePhaseSummaryTable(out, phases)
	default:
		err = fmt.Errorf("--output must be text or json, not %q", output)
	}
	verdict := phases[len(phases)-1].Report
	switch {
	case err != nil:
		return err
	case len(verdict.Lost) > 0:
		return fmt.Errorf("acknowledged writes were lost: %v", verdict.Lost)
	case !verdict.Verified:
		return errors.New("cannot check for lost writes: the log does not end with the final read of all keys")
	}
	return nil
}

func writePhaseSummaryTable(out io.Writer, phases []writecheck.PhaseReport) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "phase\tacknowledged\tlost\tfailed writes\tfailed reads\tlongest gap\t")
	for _, phase := range phases {
		if phase.Name == totalPhaseName {
			phase.Name = "total"
		}
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\t%s\t\n", phase.Name, phase.Acknowledged, len(phase.Lost),
			phase.Failed, phase.FailedReads, phase.LongestGap.Round(time.Millisecond))
	}
	return table.Flush()
}

func (a writeCheckCommands) newWatchDNSCommand() *cobra.Command {
	var server string
	var interval time.Duration
	cmd := &cobra.Command{
		Use:   "names NAME...",
		Short: "Resolve DNS names continuously and print every change",
		Args:  cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return watchDNSNames(cmd.Context(), server, args, interval, a.stdout)
		},
	}
	cmd.Flags().StringVar(&server, "dns", "", "DNS server to query, as `host:port` (default: from /etc/resolv.conf)")
	cmd.Flags().DurationVar(&interval, "every", 5*time.Millisecond, "interval between DNS queries for each name")
	return cmd
}

func watchDNSNames(ctx context.Context, server string, names []string, interval time.Duration, out io.Writer) error {
	return writecheck.WatchDNSNames(ctx, writecheck.NewResolver(server), names, interval, time.Now, out)
}

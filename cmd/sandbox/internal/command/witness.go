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

	"quorate.dev/quorate/cmd/sandbox/internal/witness"
)

// witnessCommands implements `sandbox witness`, a test client that checks etcd for lost writes.
type witnessCommands struct{ *app }

func (a witnessCommands) witness() *cobra.Command {
	cmd := &cobra.Command{Use: "witness", Short: "Run a test client against etcd and check for lost writes"}
	cmd.AddCommand(a.witnessWrite(), a.witnessMark(), a.witnessJudge(), a.witnessNames())
	return cmd
}

func (a witnessCommands) witnessWrite() *cobra.Command {
	w := &witness.Witness{Now: time.Now}
	var server, file string
	cmd := &cobra.Command{
		Use:   "write",
		Short: "Write and read continuously until interrupted, then verify all writes",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			net.DefaultResolver = witness.Resolver(server) // the only way to configure gRPC's resolver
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
	cmd.Flags().DurationVar(&w.Pause, "pause", 20*time.Millisecond, "delay between writes")
	cmd.Flags().StringVar(&w.Certificates, "certificates", "", "`directory` containing ca.crt, client.witness.crt and "+
		"client.witness.key, if etcd requires TLS")
	cmd.Flags().StringVar(&file, "log", "witness.jsonl", "file to log every operation to")
	return cmd
}

func (a witnessCommands) witnessMark() *cobra.Command {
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
			return witness.Mark(file, time.Now(), args[1])
		},
	}
}

func (a witnessCommands) witnessJudge() *cobra.Command {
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
			return judge(a.stdout, file, output)
		},
	}
	cmd.Flags().StringVar(&output, "output", "text", "text or json")
	return cmd
}

// wholeLog is the name in JSON output of the phase that covers the entire log.
const wholeLog = "all of it"

func judge(out io.Writer, log io.Reader, output string) error {
	entries, err := witness.ReadLog(log)
	if err != nil {
		return err
	}
	phases := append(witness.Phases(entries), witness.Phase{Name: wholeLog, Verdict: witness.Judge(entries, time.Time{}, time.Time{})})
	switch output {
	case "json":
		err = json.NewEncoder(out).Encode(phases)
	case "text":
		err = verdicts(out, phases)
	default:
		err = fmt.Errorf("--output must be text or json, not %q", output)
	}
	verdict := phases[len(phases)-1].Verdict
	switch {
	case err != nil:
		return err
	case len(verdict.Lost) > 0:
		return fmt.Errorf("acknowledged writes were lost: %v", verdict.Lost)
	case !verdict.Checked:
		return errors.New("cannot check for lost writes: the log does not end with the final read of all keys")
	}
	return nil
}

func verdicts(out io.Writer, phases []witness.Phase) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "phase\tacknowledged\tlost\tfailed writes\tfailed reads\tlongest gap\t")
	for _, phase := range phases {
		if phase.Name == wholeLog {
			phase.Name = "total"
		}
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\t%s\t\n", phase.Name, phase.Acknowledged, len(phase.Lost),
			phase.Failed, phase.FailedReads, phase.LongestGap.Round(time.Millisecond))
	}
	return table.Flush()
}

func (a witnessCommands) witnessNames() *cobra.Command {
	var server string
	var every time.Duration
	cmd := &cobra.Command{
		Use:   "names NAME...",
		Short: "Resolve DNS names continuously and print every change",
		Args:  cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return follow(cmd.Context(), server, args, every, a.stdout)
		},
	}
	cmd.Flags().StringVar(&server, "dns", "", "DNS server to query, as `host:port` (default: from /etc/resolv.conf)")
	cmd.Flags().DurationVar(&every, "every", 5*time.Millisecond, "interval between DNS queries for each name")
	return cmd
}

func follow(ctx context.Context, server string, names []string, every time.Duration, out io.Writer) error {
	return witness.FollowNames(ctx, witness.Resolver(server), names, every, time.Now, out)
}

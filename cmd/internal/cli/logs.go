package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/podlogs"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/redact"
	"quorate.dev/quorate/internal/texts"
)

type logsCmd struct {
	*app
	options corev1.PodLogOptions
	since   time.Duration
	tail    int64
	dns     bool
}

const hintFollowShorthand = "to stream the logs, pass --follow. In quorate, -f names the topology file"

func logsCommand(a *app) *cobra.Command {
	c := &logsCmd{app: a}
	cmd := &cobra.Command{
		Use:   "logs [REGION|CLUSTER[/POD]]",
		Short: "Print the logs of the replicas in all clusters",
		Long: "Print the logs of all replicas, or those of one region, cluster or pod. The lines are merged by time, and each " +
			"starts with " +
			"its cluster and pod. Control characters are escaped, and lines are truncated at 64 KiB. At most 100 pods can be " +
			"selected.\n\n" +
			"An unreachable cluster is skipped with a warning, and the exit code is then 17. With --follow, the command instead " +
			"reconnects, and also follows restarted containers and new pods until you press Ctrl-C.\n\n" +
			"The command needs the permissions printed by `quorate rbac --mode logs`.",
		Example: "  quorate logs --since 10m\n  quorate logs us-east1 --follow --tail 20\n  quorate logs use1/db-0 --previous\n" +
			"  quorate logs --dns",
		Args: atMostOneArg("at most one region, cluster or pod name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			err := c.printLogs(cmd.Context(), strings.Join(args, ""))
			if _, missing := os.Stat(a.session.File); err != nil && missing != nil && cmd.Flags().Changed("file") {
				return failure.WithHint(err, hintFollowShorthand)
			}
			return err
		},
	}
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if missing, is := errors.AsType[*pflag.ValueRequiredError](err); is && missing.GetFlag().Name == "file" {
			return failure.WithHint(failure.InvalidInput(err), hintFollowShorthand)
		}
		return cmd.Root().FlagErrorFunc()(cmd, err)
	})
	flags := cmd.Flags()
	flags.BoolVar(&c.options.Follow, "follow", false, "stream new lines until interrupted")
	flags.DurationVar(&c.since, "since", 0, "print only lines that are newer than this `duration`, such as 10m")
	flags.Int64Var(&c.tail, "tail", -1, "print only the last `N` lines of each pod; -1 prints all")
	flags.BoolVarP(&c.options.Previous, "previous", "p", false, "print the logs of the previous instance of each restarted container")
	flags.StringVarP(&c.options.Container, "container", "c", "", "`name` of the container (default: the database or DNS server)")
	flags.BoolVar(&c.options.Timestamps, "timestamps", false, "include the time of each line")
	flags.BoolVar(&c.dns, "dns", false, "select the in-cluster DNS servers instead of the replicas")
	cmd.MarkFlagsMutuallyExclusive("follow", "previous")
	return cmd
}

func (c *logsCmd) printLogs(ctx context.Context, target string) error {
	if c.since < 0 || c.tail < -1 {
		return failure.WithHint(failure.InvalidInput(errors.New("--since and --tail must not be negative")),
			"pass values such as --since 10m or --tail 100")
	}
	if c.since > 0 {
		c.options.SinceSeconds = new(int64(math.Ceil(c.since.Seconds())))
	}
	if c.tail >= 0 {
		c.options.TailLines = &c.tail
	}
	w, err := c.session.OpenClusters(ctx)
	if err != nil {
		return err
	}
	reader := podlogs.Reader{
		Options: c.options, PollInterval: 2 * time.Second, Print: c.printLine,
		Warn: func(err error) { fmt.Fprintln(c.err, "warning: "+texts.SafeLine(redact.URLPasswords(err.Error()))) },
	}
	if reader.Sources, err = c.selectSources(w, target); err != nil {
		return err
	}
	if err = reader.Run(ctx); errors.Is(err, syscall.EPIPE) || c.options.Follow && ctx.Err() != nil {
		return nil
	}
	return err
}

// selectSources accepts a pod that is not in the topology, because it may be a DNS server or a replica that is being removed.
func (c *logsCmd) selectSources(w *session.Clusters, target string) ([]podlogs.Source, error) {
	name, pod, hasPod := strings.Cut(target, "/")
	clusters := lists.Filter(w.ClusterNames(), func(cluster string) bool {
		return target == "" || cluster == name || w.Topology.RegionOf(cluster) == target
	})
	switch {
	case len(clusters) == 0 || hasPod && pod == "":
		known := lists.SortedUnique(append(lists.Map(w.ClusterNames(), w.Topology.RegionOf), w.ClusterNames()...))
		return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("%q is not a region, a cluster or CLUSTER/POD", target)),
			"name a pod as CLUSTER/POD, or one of: "+strings.Join(known, ", "))
	case c.dns && w.Topology.InClusterDNSServer() == nil:
		return nil, failure.WithHint(failure.InvalidInput(errors.New("the topology has no in-cluster DNS server")),
			"omit --dns. A standalone `quorate dns serve` logs to its standard error")
	}
	return lists.Map(w.LogSources(clusters...), func(s podlogs.Source) podlogs.Source {
		if s.Pod, s.DNSServers = pod, c.dns || hasPod; c.dns {
			s.Pools = nil
		}
		return s
	}), nil
}

func (c *logsCmd) printLine(line podlogs.Line) error {
	text := "[" + line.Cluster + "/" + line.Pod + "] "
	if c.options.Timestamps {
		text += line.Time.Format("2006-01-02T15:04:05.000000Z ")
	}
	if text += line.Text; c.wantsJSON() {
		encoded, err := json.Marshal(struct {
			FormatVersion string `json:"format_version"`
			podlogs.Line
		}{"1.0", line})
		if err != nil {
			return err
		}
		text = string(encoded)
	}
	_, err := fmt.Fprintln(c.strictOut, texts.SafeText(text))
	return err
}

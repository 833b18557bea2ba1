package session

import (
	"context"
	"fmt"
	"io"
	"strings"
	gosync "sync"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/matrix"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/planner"
)

const waitNoticeDelay = 2 * time.Second

// waitReportingProvider is a DNS provider that prints one notice for each slow call.
type waitReportingProvider struct {
	dns.Provider
	server  string
	printer *noticePrinter
}

// ReportSlowDNSServers makes the targets print which DNS server and DNS zone they are waiting for.
func ReportSlowDNSServers(targets []sync.Target, out io.Writer) {
	printer := &noticePrinter{out: out}
	for i, t := range targets {
		targets[i].Provider = waitReportingProvider{t.Provider, t.Server, printer}
	}
}

// Read reads the zone.
func (p waitReportingProvider) Read(ctx context.Context, zone string, names []string) (dns.Snapshot, error) {
	defer p.printer.printIfSlow(fmt.Sprintf("waiting for DNS server %s to respond for DNS zone %s", p.server, zone))()
	return p.Provider.Read(ctx, zone, names)
}

// Apply applies change sets.
func (p waitReportingProvider) Apply(ctx context.Context, zone string, sets []dns.ChangeSet) ([]dns.Result, error) {
	names := "1 record set"
	if len(sets) != 1 {
		names = fmt.Sprintf("%d record sets", len(sets))
	}
	defer p.printer.printIfSlow(fmt.Sprintf("waiting for DNS server %s to update %s in DNS zone %s", p.server, names, zone))()
	return p.Provider.Apply(ctx, zone, sets)
}

// noticePrinter serialises progress lines from concurrent goroutines.
type noticePrinter struct {
	mu   gosync.Mutex
	out  io.Writer
	last string // the last line of printIfChanged
}

// printIfSlow prints a line after waitNoticeDelay unless cancel is called first. Nothing is printed after cancel returns.
func (n *noticePrinter) printIfSlow(line string) (cancel func()) {
	return n.printFuncIfSlow(func() string { return line })
}

// printFuncIfSlow is like printIfSlow, but computes the line when it is due, and skips an empty one.
func (n *noticePrinter) printFuncIfSlow(line func() string) (cancel func()) {
	printed := make(chan struct{})
	timer := time.AfterFunc(waitNoticeDelay, func() {
		defer close(printed)
		n.mu.Lock()
		defer n.mu.Unlock()
		if text := line(); text != "" {
			fmt.Fprintln(n.out, text)
		}
	})
	return func() {
		if !timer.Stop() {
			<-printed
		}
	}
}

// RunDNSVerifyLookups resolves every name from every location in the matrix, and prints a notice if that is slow.
func RunDNSVerifyLookups(ctx context.Context, m *matrix.Matrix, out io.Writer, now Clock, timeout time.Duration) error {
	defer (&noticePrinter{out: out}).printIfSlow(m.DescribeWait(timeout))()
	return m.RunLookups(ctx, now, timeout)
}

func (n *noticePrinter) printIfChanged(line string) {
	if line != n.last {
		n.last = line
		n.printLine(line)
	}
}

func (n *noticePrinter) printLine(line string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	fmt.Fprintln(n.out, line)
}

// settleTimeout limits the wait for transient conditions before planning, such as a namespace that is being deleted.
const settleTimeout = planner.DeletionTimeout

// ObserveUntilSettled observes the clusters for a plan and then calls WaitUntilSettled.
func (s *Session) ObserveUntilSettled(ctx context.Context, w *Clusters) ([]planner.Observation, error) {
	observed, err := w.Observe(ctx, true)
	if err != nil {
		return nil, err
	}
	return s.WaitUntilSettled(ctx, w, observed)
}

// WaitUntilSettled re-reads the clusters while a transient condition, such as a terminating namespace, blocks the plan. It returns the last
// observation.
func (s *Session) WaitUntilSettled(ctx context.Context, w *Clusters, observed []planner.Observation) ([]planner.Observation, error) {
	return pollUntilSettled(ctx, w, observed, planner.TransientWaitConditions, func() ([]planner.Observation, error) {
		fresh, err := w.Observe(ctx, true)
		if err == nil {
			s.recoverPreviousTemplates(ctx, w, fresh)
		}
		return fresh, err
	})
}

// WaitUntilSettledForDestroy is WaitUntilSettled for a destroy, which does not diff the overlays.
func (w *Clusters) WaitUntilSettledForDestroy(ctx context.Context, observed []planner.Observation) ([]planner.Observation, error) {
	return pollUntilSettled(ctx, w, observed, planner.DestroyWaitConditions, func() ([]planner.Observation,
		error,
	) {
		return w.Observe(ctx, false)
	})
}

// pollUntilSettled re-reads the clusters until no condition is pending or settleTimeout expires.
func pollUntilSettled(
	ctx context.Context, w *Clusters, observed []planner.Observation, pendingConditions func(planner.Input) []string,
	observe func() ([]planner.Observation, error),
) ([]planner.Observation, error) {
	printer := &noticePrinter{out: w.Narration}
	for deadline := w.Now().Add(settleTimeout); w.Now().Before(deadline); {
		awaited := strings.Join(pendingConditions(w.PlanInput(observed)), "; ")
		if awaited == "" {
			break
		}
		printer.printIfChanged(fmt.Sprintf("waiting up to %s until %s", settleTimeout, awaited))
		if !timers.Sleep(ctx, time.Second) {
			return nil, context.Cause(ctx)
		}
		var err error
		if observed, err = observe(); err != nil {
			return nil, err
		}
	}
	return observed, nil
}

// waitForTerminatingObjects re-reads the clusters while objects of the overlays are being deleted. It does not wait if a Timeout is set.
func (w *Clusters) waitForTerminatingObjects(ctx context.Context, observed []planner.Observation) ([]planner.Observation, error) {
	if w.Timeout > 0 {
		return observed, nil
	}
	return pollUntilSettled(ctx, w, observed, planner.PendingDeletions, func() ([]planner.Observation,
		error,
	) {
		return w.observeAllClusters(ctx, true)
	})
}

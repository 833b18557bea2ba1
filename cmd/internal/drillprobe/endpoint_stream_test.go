package drillprobe

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/drill"
)

// scriptedProbe answers each heartbeat with an attempt, which fails if isDown. Its clock is far from this machine's.
func scriptedProbe(isDown func(elapsed time.Duration) bool) func(context.Context, io.Reader, io.Writer, io.Writer) (int, error) {
	began := time.Now()
	return func(_ context.Context, in io.Reader, out, _ io.Writer) (int, error) {
		for lines := bufio.NewScanner(in); lines.Scan() && lines.Text() != "stop"; {
			now := time.Since(began).Seconds() + 987654
			failure := map[bool]string{true: `refused\u001b[2J`}[isDown(time.Since(began))]
			fmt.Fprintf(out, "not JSON\n{\"echo\": %q, \"at\": %f}\n", lines.Text(), now)
			fmt.Fprintf(out, "{\"started\": %[1]f, \"sent\": %[1]f, \"ended\": %[1]f, \"error\": \"%s\"}\n", now, failure)
		}
		return 0, nil
	}
}

func runFor(t *testing.T, p EndpointProbe, d time.Duration) drill.ProbeReport {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	return p.Run(ctx, func(string) {})
}

func TestEndpointProbeConvertsThePodsClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, p := time.Now(), EndpointProbe{}
		p.Attach = scriptedProbe(func(elapsed time.Duration) bool { return elapsed >= 400*time.Second && elapsed < 420*time.Second })
		report := runFor(t, p, 700*time.Second)
		assert.Equal(t, len(report.Outages), 1)
		o := report.Outages[0]
		assert.Equal(t, o.After.Sub(began).Round(time.Millisecond), 399*time.Second)
		assert.Equal(t, o.Before.Sub(began).Round(time.Millisecond), 420*time.Second)
		assert.Assert(t, o.Error != "refused\x1b[2J")
	})
}

func TestEndpointProbeReplacesAHungCommand(t *testing.T) {
	for isDeleted, outages := range map[bool]int{false: 0, true: 1} {
		synctest.Test(t, func(t *testing.T) {
			working, starts := scriptedProbe(func(time.Duration) bool { return false }), 0
			report := runFor(t, EndpointProbe{
				ProbesDeletedPod: isDeleted, Attach: func(ctx context.Context, in io.Reader, out, errOut io.Writer) (int, error) {
					if starts++; starts == 1 {
						<-ctx.Done()
						return 0, errors.New("cancelled")
					}
					return working(ctx, in, out, errOut)
				},
			}, time.Minute)
			assert.Assert(t, starts == 2 && report.Skipped >= 15*time.Second && report.Stopped.IsZero(), "%+v", report)
			assert.Equal(t, len(report.Outages), outages)
		})
	}
}

func TestOnlyMissingScriptsSelectTheEarlierProbe(t *testing.T) {
	for code, want := range map[int]error{0: nil, 1: nil, 127: ErrNoProbe} {
		p := EndpointProbe{Attach: func(context.Context, io.Reader, io.Writer, io.Writer) (int, error) { return code, nil }}
		assert.Equal(t, p.CheckInstalled(t.Context()), want)
	}
}

func TestAwaitSuccess(t *testing.T) {
	for downFor, succeeds := range map[time.Duration]bool{5 * time.Second: true, time.Hour: false} {
		synctest.Test(t, func(t *testing.T) {
			p := EndpointProbe{Attach: scriptedProbe(func(elapsed time.Duration) bool { return elapsed < downFor })}
			assert.Equal(t, p.AwaitSuccess(t.Context(), time.Minute) == nil, succeeds)
		})
	}
}

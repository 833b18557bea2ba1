package cli

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/internal/session"
)

// The command exits immediately, with the documented exit code.
func TestInterruptWhileWaitingForCluster(t *testing.T) {
	for _, args := range [][]string{{"plan"}, {"status"}, {"dns", "records"}, {"apply", "--auto-approve"}} {
		t.Run(strings.Join(args, " "), func(t *testing.T) {
			t.Parallel()
			address, connected := startHungServer(t)
			kubeconfig := writeKubeconfig(t, map[string]string{
				"usw1": "https://" + address, "use1": "https://" + address, "euw1": "https://" + address,
			})
			signals := make(chan os.Signal, 1)
			var stderr bytes.Buffer
			p := &process{
				in: strings.NewReader(""), out: io.Discard, err: &stderr, env: func(string) string { return "" },
				interrupts: &session.InterruptDispatcher{Signals: signals}, now: time.Now, random: strings.NewReader("123456"),
			}
			code := make(chan int, 1)
			go func() {
				code <- p.runCommandLine(context.Background(), append(args, "-f", "../../../docs/examples/bank/topology.yaml",
					"--kubeconfig",
					kubeconfig))
			}()
			<-connected
			signals <- os.Interrupt
			select {
			case got := <-code:
				if got != ExitAborted {
					t.Errorf("exit %d, want %d\n%s", got, ExitAborted, stderr.String())
				}
			case <-time.After(10 * time.Second): // well below the request timeout of 15 s
				t.Error("the interrupt was ignored")
			}
		})
	}
}

// The message says that the simulation stopped, not that a real run would.
func TestInterruptedRehearsal(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var output bytes.Buffer
	p := &process{
		in: strings.NewReader(""), out: cancelOnWrite{io.Discard, cancel}, err: &output, env: func(string) string { return "" },
		now: time.Now, random: strings.NewReader("123456"),
	}
	args := []string{"rehearse", "-f", "../../../docs/examples/bank/topology.yaml", "--output=json"} // text is written only at the end
	if code := p.runCommandLine(ctx, args); code != ExitAborted {
		t.Errorf("exit %d, want %d", code, ExitAborted)
	}
	golden.Assert(t, output.String(), "interrupted-rehearsal.golden")
}

// cancelOnWrite cancels a command as soon as it prints anything.
type cancelOnWrite struct {
	io.Writer
	cancel func()
}

func (w cancelOnWrite) Write(text []byte) (int, error) {
	w.cancel()
	return w.Writer.Write(text)
}

// startHungServer accepts connections and never responds.
func startHungServer(t *testing.T) (address string, connected <-chan struct{}) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	accepted := make(chan struct{}, 64)
	go func() {
		for {
			connection, err := listener.Accept()
			if err != nil {
				return
			}
			t.Cleanup(func() { _ = connection.Close() })
			select {
			case accepted <- struct{}{}:
			default:
			}
		}
	}()
	t.Cleanup(func() { _ = listener.Close() })
	return listener.Addr().String(), accepted
}

// An interrupt also stops a command that is blocked reading its topology from a pipe.
func TestInterruptWhileReadingTopology(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "topology.yaml")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	signals := make(chan os.Signal, 1)
	var stderr bytes.Buffer
	p := &process{
		in: strings.NewReader(""), out: io.Discard, err: &stderr, env: func(string) string { return "" },
		interrupts: &session.InterruptDispatcher{Signals: signals}, now: time.Now, random: strings.NewReader("123456"),
	}
	signals <- os.Interrupt
	if code := p.runCommandLine(context.Background(), []string{"validate", "-f", pipe}); code != ExitAborted {
		t.Errorf("exit %d, want %d\n%s", code, ExitAborted, stderr.String())
	}
	// Opening the pipe for writing unblocks the read.
	writer, err := os.OpenFile(pipe, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
}

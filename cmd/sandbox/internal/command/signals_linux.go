package command

import (
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

// runForwardingSignals calls wait, which must run cmd, and forwards this process's signals to cmd. SIGINT and SIGQUIT are ignored,
// because the terminal sends them to cmd directly.
func runForwardingSignals(cmd *exec.Cmd, wait func() error) error {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2)
	signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGQUIT)
	defer signal.Stop(signals)
	done := make(chan error, 1)
	go func() { done <- wait() }()
	for {
		select {
		case err := <-done:
			return err
		case received := <-signals:
			if cmd.Process != nil {
				_ = cmd.Process.Signal(received) // the process may have just exited
			}
		}
	}
}

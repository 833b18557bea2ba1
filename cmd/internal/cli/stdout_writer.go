package cli

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"
)

// stdoutWriter remembers the first write error, so that a command with incomplete output does not exit successfully. A closed pipe
// (EPIPE) is not an error.
type stdoutWriter struct {
	to io.Writer

	mu       sync.Mutex // guards firstErr
	firstErr error
}

// Write writes text, or discards it if the pipe is closed.
func (o *stdoutWriter) Write(text []byte) (int, error) {
	n, err := o.to.Write(text)
	if err == nil {
		return n, nil
	}
	if errors.Is(err, syscall.EPIPE) {
		return len(text), nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.firstErr == nil {
		o.firstErr = err
	}
	return n, err
}

// writeError returns the first write error, or nil.
func (o *stdoutWriter) writeError() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.firstErr == nil {
		return nil
	}
	return fmt.Errorf("failed to write to standard output: %w", o.firstErr)
}

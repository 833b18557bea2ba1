package cli

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"
)

// output remembers the first write error, so that a command with incomplete output does not exit successfully. A closed pipe (EPIPE) is
// not an error.
type output struct {
	to io.Writer

	mu   sync.Mutex // guards firstErr
	lost error
}

// Write writes text, or discards it if the pipe is closed.
func (o *output) Write(text []byte) (int, error) {
	n, err := o.to.Write(text)
	if err == nil {
		return n, nil
	}
	if errors.Is(err, syscall.EPIPE) {
		return len(text), nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.lost == nil {
		o.lost = err
	}
	return n, err
}

// incomplete returns the first write error, or nil.
func (o *output) incomplete() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.lost == nil {
		return nil
	}
	return fmt.Errorf("failed to write to standard output: %w", o.lost)
}

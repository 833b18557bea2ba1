package session

import (
	"errors"
	"os"
	"sync"
)

// ErrInterrupted is returned by a command that was interrupted.
var ErrInterrupted = errors.New("interrupted")

// Interrupts passes each interrupt to the current handler: initially one that cancels the command, and during a run the run's own.
type Interrupts struct {
	Signals <-chan os.Signal
	mu      sync.Mutex
	handle  func()
}

// Follow delivers interrupts to a handler until the returned function is called.
func (i *Interrupts) Follow(handle func()) (stop func()) {
	if i == nil {
		return func() {}
	}
	i.take(handle)
	ended := make(chan struct{})
	go func() {
		for {
			select {
			case <-i.Signals:
				i.deliver()
			case <-ended:
				return
			}
		}
	}()
	return func() { close(ended) }
}

// take installs a handler and returns the previous one.
func (i *Interrupts) take(handle func()) func() {
	i.mu.Lock()
	defer i.mu.Unlock()
	before := i.handle
	i.handle = handle
	return before
}

func (i *Interrupts) deliver() {
	i.mu.Lock()
	handle := i.handle
	i.mu.Unlock()
	handle()
}

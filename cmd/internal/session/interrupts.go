package session

import (
	"errors"
	"os"
	"sync"
)

// ErrInterrupted is returned by a command that was interrupted.
var ErrInterrupted = errors.New("interrupted")

// InterruptDispatcher passes each interrupt to the current handler: initially one that cancels the command, and during a run the run's own.
type InterruptDispatcher struct {
	Signals <-chan os.Signal
	mu      sync.Mutex
	handle  func()
}

// Listen delivers interrupts to a handler until the returned function is called.
func (i *InterruptDispatcher) Listen(handle func()) (stop func()) {
	if i == nil {
		return func() {}
	}
	i.swapHandler(handle)
	stopped := make(chan struct{})
	go func() {
		for {
			select {
			case <-i.Signals:
				i.callHandler()
			case <-stopped:
				return
			}
		}
	}()
	return func() { close(stopped) }
}

// swapHandler installs a handler and returns the previous one.
func (i *InterruptDispatcher) swapHandler(handle func()) func() {
	i.mu.Lock()
	defer i.mu.Unlock()
	before := i.handle
	i.handle = handle
	return before
}

func (i *InterruptDispatcher) callHandler() {
	i.mu.Lock()
	handle := i.handle
	i.mu.Unlock()
	handle()
}

package nameservers

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"quorate.dev/quorate/dns"
)

// rekeyed is a publisher that reads its keys again before each use: a mounted Secret changes beneath a process that runs
// for months. While they cannot be read, as in the middle of a change, the last ones stay in use.
type rekeyed struct {
	open func() (p dns.Provider, warnings []string, err error)
	log  *slog.Logger

	mu   sync.Mutex
	last dns.Provider
	said []string // what was wrong with the keys when they were last looked at
}

// newRekeyed reads the keys once: if something is wrong with them at the beginning, that is an error. Keys that are not
// renewable are never read again.
func newRekeyed(open func() (dns.Provider, []string, error), renewable bool, log *slog.Logger) (dns.Provider, error) {
	first, warnings, err := open()
	if err != nil {
		return nil, err
	}
	r := &rekeyed{open: open, log: log}
	r.take(first, warnings)
	if !renewable {
		return first, nil
	}
	return r, nil
}

// Caps returns those of the publisher, which do not depend on keys.
func (r *rekeyed) Caps() dns.Caps {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last.Caps()
}

// Read reads with the keys as they are now.
func (r *rekeyed) Read(ctx context.Context, zone string, names []string) (dns.Snapshot, error) {
	return r.now().Read(ctx, zone, names)
}

// Apply writes with the keys as they are now.
func (r *rekeyed) Apply(ctx context.Context, zone string, sets []dns.ChangeSet) ([]dns.Result, error) {
	return r.now().Apply(ctx, zone, sets)
}

func (r *rekeyed) now() dns.Provider {
	opened, warnings, err := r.open()
	if err != nil {
		return r.take(nil, []string{"failed to reload the TSIG keys; keeping the previous keys: " + err.Error()})
	}
	return r.take(opened, warnings)
}

// take returns the publisher to use from now on: opened or, if that is nil, the last one. A warning is logged if it was not
// there at the last look.
func (r *rekeyed) take(opened dns.Provider, warnings []string) dns.Provider {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, warning := range warnings {
		if !slices.Contains(r.said, warning) {
			r.log.Warn(warning)
		}
	}
	r.said = warnings
	if opened != nil {
		r.last = opened
	}
	return r.last
}

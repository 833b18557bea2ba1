package nameservers

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"quorate.dev/quorate/dns"
)

// rekeyed reloads its TSIG keys before each use, because a mounted Secret can change while the process runs. If the keys cannot be read,
// for example during an update, it keeps the previous ones.
type rekeyed struct {
	open func() (p dns.Provider, warnings []string, err error)
	log  *slog.Logger

	mu   sync.Mutex
	last dns.Provider
	said []string
}

// newRekeyed fails if the keys cannot be loaded initially. Unless they are reloadable, they are read only once.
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

// Caps returns the provider's capabilities, which do not depend on the keys.
func (r *rekeyed) Caps() dns.Caps {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last.Caps()
}

// Read reads records with the current keys.
func (r *rekeyed) Read(ctx context.Context, zone string, names []string) (dns.Snapshot, error) {
	return r.now().Read(ctx, zone, names)
}

// Apply writes changes with the current keys.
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

// take switches to opened unless it is nil, logs new warnings, and returns the provider to use.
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

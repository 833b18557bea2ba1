package dnsservers

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"quorate.dev/quorate/dns"
)

// keyReloadingProvider reloads its TSIG keys before each use, because a mounted Secret can change while the process runs. If the keys
// cannot be read, for example during an update, it keeps the previous ones.
type keyReloadingProvider struct {
	open func() (p dns.Provider, warnings []string, err error)
	log  *slog.Logger

	mu           sync.Mutex
	last         dns.Provider
	lastWarnings []string
}

// newKeyReloadingProvider fails if the keys cannot be loaded initially. Unless they are reloadable, they are read only once.
func newKeyReloadingProvider(open func() (dns.Provider, []string, error), reloadable bool, log *slog.Logger) (dns.Provider, error) {
	first, warnings, err := open()
	if err != nil {
		return nil, err
	}
	r := &keyReloadingProvider{open: open, log: log}
	r.updateProvider(first, warnings)
	if !reloadable {
		return first, nil
	}
	return r, nil
}

// Caps returns the provider's capabilities, which do not depend on the keys.
func (r *keyReloadingProvider) Caps() dns.Caps {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last.Caps()
}

// Read reads records with the current keys.
func (r *keyReloadingProvider) Read(ctx context.Context, zone string, names []string) (dns.Snapshot, error) {
	return r.reloadKeys().Read(ctx, zone, names)
}

// Apply writes changes with the current keys.
func (r *keyReloadingProvider) Apply(ctx context.Context, zone string, sets []dns.ChangeSet) ([]dns.Result, error) {
	return r.reloadKeys().Apply(ctx, zone, sets)
}

func (r *keyReloadingProvider) reloadKeys() dns.Provider {
	opened, warnings, err := r.open()
	if err != nil {
		return r.updateProvider(nil, []string{"failed to reload the TSIG keys; keeping the previous keys: " + err.Error()})
	}
	return r.updateProvider(opened, warnings)
}

// updateProvider switches to opened unless it is nil, logs new warnings, and returns the provider to use.
func (r *keyReloadingProvider) updateProvider(opened dns.Provider, warnings []string) dns.Provider {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, warning := range warnings {
		if !slices.Contains(r.lastWarnings, warning) {
			r.log.Warn(warning)
		}
	}
	r.lastWarnings = warnings
	if opened != nil {
		r.last = opened
	}
	return r.last
}

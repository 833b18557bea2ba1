package kubelet

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"

	"quorate.dev/quorate/cmd/sandbox/internal/admin"
	"quorate.dev/quorate/cmd/sandbox/internal/database"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// memory is persisted on disk, so that a restarted simulator keeps database node IDs and does not reuse pod IPs.
type memory struct {
	FormatVersion string                `json:"format_version"`
	Settings      admin.Settings        `json:"settings"`
	World         *database.World       `json:"world"`
	Addresses     map[string]netip.Addr `json:"addresses"` // by cluster
}

// loadMemory reads the state file, or returns the initial state if it does not exist.
func loadMemory(path string) (memory, error) {
	fresh := memory{Settings: admin.DefaultSettings(), World: &database.World{}, Addresses: map[string]netip.Addr{}}
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return fresh, nil
	}
	if err != nil {
		return fresh, fmt.Errorf("read the simulator state: %w", err)
	}
	if err := json.Unmarshal(data, &fresh); err != nil {
		return fresh, fmt.Errorf("read the simulator state from %s: %w", path, err)
	}
	return fresh, nil
}

// remember writes the state file. It only logs errors, because they have no effect until the simulator restarts.
func (p *Player) remember() {
	kept := memory{FormatVersion: state.FormatVersion, Settings: p.settings, World: p.world, Addresses: map[string]netip.Addr{}}
	for cluster, addresses := range p.addresses {
		kept.Addresses[cluster] = addresses.Last()
	}
	data, err := json.Marshal(kept)
	if err == nil {
		err = state.WriteFile(p.dir.PlayerState(), data)
	}
	if err != nil {
		p.log.Error("cannot save the simulator state", "err", err)
	}
}

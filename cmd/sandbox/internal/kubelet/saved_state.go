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

// savedState is persisted on disk, so that a restarted simulator keeps database node IDs and does not reuse pod IPs.
type savedState struct {
	FormatVersion string                `json:"format_version"`
	Settings      admin.Settings        `json:"settings"`
	World         *database.Simulation  `json:"world"`
	LastPodIPs    map[string]netip.Addr `json:"addresses"` // by cluster
}

// loadSavedState reads the state file, or returns the initial state if it does not exist.
func loadSavedState(path string) (savedState, error) {
	saved := savedState{Settings: admin.DefaultSettings(), World: &database.Simulation{}, LastPodIPs: map[string]netip.Addr{}}
	data, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return saved, nil
	}
	if err != nil {
		return saved, fmt.Errorf("read the simulator state: %w", err)
	}
	if err := json.Unmarshal(data, &saved); err != nil {
		return saved, fmt.Errorf("read the simulator state from %s: %w", path, err)
	}
	return saved, nil
}

// saveState writes the state file. It only logs errors, because they have no effect until the simulator restarts.
func (sim *Simulator) saveState() {
	saved := savedState{
		FormatVersion: state.OutputFormatVersion, Settings: sim.settings, World: sim.world,
		LastPodIPs: map[string]netip.Addr{},
	}
	for cluster, addresses := range sim.ipAllocators {
		saved.LastPodIPs[cluster] = addresses.LastAllocated()
	}
	data, err := json.Marshal(saved)
	if err == nil {
		err = state.WriteFileAtomic(sim.dir.SimulatorStateFile(), data)
	}
	if err != nil {
		sim.log.Error("cannot save the simulator state", "err", err)
	}
}

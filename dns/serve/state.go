package serve

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/atomicfile"
	"quorate.dev/quorate/internal/timers"
)

// State persists the last known records, so that a restarted server can answer for an unreachable cluster.
type State interface {
	// Load returns the last saved data, or nil if there is none.
	Load(ctx context.Context) ([]byte, error)
	// Save replaces the data atomically.
	Save(ctx context.Context, data []byte) error
}

// stateFormatVersion is the version that is written. Other major versions are rejected on read.
const stateFormatVersion = "1.3"

// stateEnvelope stores the state with a checksum, because a flipped bit in an address would be served as a wrong answer.
type stateEnvelope struct {
	FormatVersion string          `json:"format_version"`
	SHA256        string          `json:"sha256"` // hex digest of the raw State
	State         json.RawMessage `json:"state"`
}

// savedState holds the last known pods of one deployment.
type savedState struct {
	Deployment string         `json:"deployment"`
	Zone       string         `json:"zone"`
	Saved      time.Time      `json:"kept"`   // when the state was saved
	Serial     uint32         `json:"serial"` // the served serial; see serialRestartMargin
	Clusters   []savedCluster `json:"clusters"`
	Seeds      []savedSeed    `json:"seeds,omitempty"` // in order; empty if unknown
}

type savedSeed struct {
	Cluster string `json:"cluster"`
	Pool    string `json:"pool"`
	Ordinal int    `json:"ordinal"`
}

type savedCluster struct {
	Name      string            `json:"name"`
	Region    string            `json:"region"`
	Namespace string            `json:"namespace"`
	Services  map[string]string `json:"services"` // pool → governing Service
	Known     time.Time         `json:"known"`    // last contact with its API server
	Pods      []savedPod        `json:"pods"`
	// LoadBalancers (since 1.3) is nil if the server did not watch the cluster's Services, or had not read them.
	LoadBalancers *savedLoadBalancers `json:"load_balancers,omitempty"`
}

type savedPod struct {
	Pool        string   `json:"pool"`
	Ordinal     int      `json:"ordinal"`
	UID         string   `json:"uid"`
	IPs         []string `json:"ips"`
	Terminating bool     `json:"terminating,omitempty"`
	Sequence    uint64   `json:"sequence"`
}

// serialRestartMargin is added to the saved serial at startup, because a killed server may have published serials that it had not saved
// yet. It is kept small: if the state is lost while serials are ahead of the clock, secondaries ignore changes until the clock catches
// up. Restarts at least five minutes apart add no lead.
const serialRestartMargin = 300

// foreignStateError marks a state of another deployment, zone or format version, which this server cannot use.
type foreignStateError struct{ error }

// Unwrap returns the underlying error.
func (f foreignStateError) Unwrap() error { return f.error }

func (k savedState) encodeWithChecksum() ([]byte, error) {
	state, err := json.Marshal(k)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(state)
	return json.Marshal(stateEnvelope{stateFormatVersion, hex.EncodeToString(sum[:]), state})
}

// decodeSavedState decodes a state, and checks its version and checksum.
func decodeSavedState(data []byte) (savedState, error) {
	var envelope stateEnvelope
	if err := json.Unmarshal(data, &envelope); err != nil {
		return savedState{}, errors.New("the saved state is corrupt, or was not written by a quorate DNS server")
	}
	if major, _, _ := strings.Cut(envelope.FormatVersion, "."); major != "1" {
		return savedState{}, foreignStateError{fmt.Errorf("the state has unsupported format version %q; this version of quorate uses %s",
			envelope.FormatVersion, stateFormatVersion)}
	}
	if sum := sha256.Sum256(envelope.State); hex.EncodeToString(sum[:]) != envelope.SHA256 {
		return savedState{}, errors.New("the saved state is corrupt: checksum mismatch")
	}
	var saved savedState
	if err := json.Unmarshal(envelope.State, &saved); err != nil {
		return savedState{}, errors.New("the saved state is corrupt, or was not written by a quorate DNS server")
	}
	if saved.Saved.IsZero() { // formats before 1.2 lack the field; use the latest contact
		for _, c := range saved.Clusters {
			saved.Saved = laterTime(saved.Saved, c.Known)
		}
	}
	return saved, nil
}

// exportState returns the state to save, or false if no cluster is known yet.
func (s *Server) exportState() (savedState, bool) {
	s.mu.Lock()
	topology, seeds := s.topology, s.seeds
	if s.seedsGuessed {
		seeds = nil
	}
	s.mu.Unlock()
	out := savedState{
		Deployment: topology.Metadata.Name, Zone: dns.Canonical(topology.Spec.DNS.Zone), Saved: s.now().UTC(), Serial: s.zone.Serial(),
	}
	for _, seed := range seeds {
		out.Seeds = append(out.Seeds, savedSeed(seed))
	}
	for _, w := range s.watchers {
		pods, at := w.pods.lastKnownItems()
		if at.IsZero() {
			continue
		}
		c := savedCluster{
			Name: w.source.Cluster, Region: topology.RegionOf(w.source.Cluster), Namespace: w.source.Namespace,
			Services: w.source.Services, Known: at.UTC(), Pods: []savedPod{}, LoadBalancers: w.exportLoadBalancers(),
		}
		for _, p := range pods {
			c.Pods = append(c.Pods, savedPod{p.Replica.Pool, p.Replica.Ordinal, p.PodUID, p.IPs, p.Terminating, p.Sequence})
		}
		out.Clusters = append(out.Clusters, c)
	}
	slices.SortFunc(out.Clusters, func(a, b savedCluster) int { return strings.Compare(a.Name, b.Name) })
	return out, len(out.Clusters) > 0
}

const (
	// saveDebounce is how long changes are batched before saving.
	saveDebounce = time.Second
	// saveInterval is how often an unchanged state is saved, to refresh its timestamps.
	saveInterval = 5 * time.Minute
)

func (s *Server) saveStateLoop(ctx context.Context) {
	s.runOnViewChanges(ctx, saveDebounce, saveInterval, s.saveState)
}

// runOnViewChanges calls action after changes (debounced), after each idle interval, and once more when ctx is done. It subscribes before
// each call, starting with the view from New, so that no change is missed.
func (s *Server) runOnViewChanges(ctx context.Context, debounce, interval time.Duration, action func(context.Context)) {
	replaced := s.initialViewChanged
	for done := false; !done; {
		select {
		case <-replaced:
			timers.Sleep(ctx, debounce)
		case <-time.After(interval):
		case <-ctx.Done():
		}
		done, replaced = ctx.Err() != nil, s.Changed()
		action(context.WithoutCancel(ctx))
	}
}

// saveState logs a failure; the next change retries.
func (s *Server) saveState(ctx context.Context) {
	saved, ok := s.exportState()
	if !ok {
		return // do not overwrite a previous state with an empty one
	}
	data, err := saved.encodeWithChecksum()
	if err == nil {
		err = s.state.Save(ctx, data)
	}
	if err != nil {
		s.log.Error("failed to save state; if the server restarts while the clusters are unreachable, it will return stale records or "+
			"SERVFAIL",
			"error", err)
		return
	}
	s.lastSavedUnix.Store(s.now().Unix())
}

// StateFile is a State stored at this path with mode 0600, and replaced atomically.
type StateFile string

var _ State = StateFile("")

// Load reads the file, or returns nil if it does not exist.
func (f StateFile) Load(context.Context) ([]byte, error) {
	data, err := os.ReadFile(string(f))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// Save writes a temporary file and renames it. The temporary name is fixed, so that repeated crashes cannot fill the disk.
func (f StateFile) Save(_ context.Context, data []byte) error {
	dir, name := filepath.Split(string(f))
	pending, err := atomicfile.PrepareAs(atomicfile.OSFiles{}, filepath.Join(dir, "."+name+".new"), data, 0o600)
	if err == nil {
		err = pending.Replace(string(f))
	}
	if err != nil {
		return fmt.Errorf("cannot save the DNS server state to %s: %w", f, err)
	}
	// Best effort: this fails for unreadable directories and on some file systems.
	_ = atomicfile.SyncDir(filepath.Dir(string(f)))
	return nil
}

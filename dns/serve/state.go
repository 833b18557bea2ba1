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

	"quorate.dev/quorate/atomicfile"
	"quorate.dev/quorate/dns"
)

// State persists the last known records, so that a restarted server can answer for an unreachable cluster.
type State interface {
	// Load returns the last saved data, or nil if there is none.
	Load(ctx context.Context) ([]byte, error)
	// Save replaces the data atomically.
	Save(ctx context.Context, data []byte) error
}

// stateVersion is the version that is written. Other major versions are rejected on read.
const stateVersion = "1.2"

// sealedState stores the state with a checksum, because a flipped bit in an address would be served as a wrong answer.
type sealedState struct {
	FormatVersion string          `json:"format_version"`
	SHA256        string          `json:"sha256"` // hex digest of the raw State
	State         json.RawMessage `json:"state"`
}

// knownState holds the last known pods of one deployment.
type knownState struct {
	Deployment string         `json:"deployment"`
	Zone       string         `json:"zone"`
	Kept       time.Time      `json:"kept"`   // when the state was saved
	Serial     uint32         `json:"serial"` // the served serial; see serialRestartMargin
	Clusters   []knownCluster `json:"clusters"`
	Seeds      []knownSeed    `json:"seeds,omitempty"` // in order; empty if unknown
}

type knownSeed struct {
	Cluster string `json:"cluster"`
	Pool    string `json:"pool"`
	Ordinal int    `json:"ordinal"`
}

type knownCluster struct {
	Name      string            `json:"name"`
	Region    string            `json:"region"`
	Namespace string            `json:"namespace"`
	Services  map[string]string `json:"services"` // pool → governing Service
	Known     time.Time         `json:"known"`    // last contact with its API server
	Pods      []knownPod        `json:"pods"`
}

type knownPod struct {
	Pool        string   `json:"pool"`
	Ordinal     int      `json:"ordinal"`
	UID         string   `json:"uid"`
	IPs         []string `json:"ips"`
	Terminating bool     `json:"terminating,omitempty"`
	Sequence    uint64   `json:"sequence"`
}

// serialReserve is added to the saved serial at startup, because a killed server may have published serials that it had not saved yet. It
// is kept small: if the state is lost while serials are ahead of the clock, secondaries ignore changes until the clock catches up.
// Restarts at least five minutes apart add no lead.
const serialReserve = 300

// foreignState marks a state of another deployment, zone or format version, which this server cannot use.
type foreignState struct{ error }

// Unwrap returns the underlying error.
func (f foreignState) Unwrap() error { return f.error }

func (k knownState) seal() ([]byte, error) {
	state, err := json.Marshal(k)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(state)
	return json.Marshal(sealedState{stateVersion, hex.EncodeToString(sum[:]), state})
}

// unsealState decodes a state, and checks its version and checksum.
func unsealState(data []byte) (knownState, error) {
	var sealed sealedState
	if err := json.Unmarshal(data, &sealed); err != nil {
		return knownState{}, errors.New("the saved state is corrupt, or was not written by a quorate DNS server")
	}
	if major, _, _ := strings.Cut(sealed.FormatVersion, "."); major != "1" {
		return knownState{}, foreignState{fmt.Errorf("the state has unsupported format version %q; this version of quorate uses %s",
			sealed.FormatVersion, stateVersion)}
	}
	if sum := sha256.Sum256(sealed.State); hex.EncodeToString(sum[:]) != sealed.SHA256 {
		return knownState{}, errors.New("the saved state is corrupt: checksum mismatch")
	}
	var known knownState
	if err := json.Unmarshal(sealed.State, &known); err != nil {
		return knownState{}, errors.New("the saved state is corrupt, or was not written by a quorate DNS server")
	}
	if known.Kept.IsZero() { // formats before 1.2 lack the field; use the latest contact
		for _, c := range known.Clusters {
			known.Kept = latest(known.Kept, c.Known)
		}
	}
	return known, nil
}

// known returns the state to save, or false if no cluster is known yet.
func (s *Server) known() (knownState, bool) {
	s.mu.Lock()
	topology, slots := s.topology, s.slots
	if s.guessed {
		slots = nil
	}
	s.mu.Unlock()
	out := knownState{
		Deployment: topology.Metadata.Name, Zone: dns.Canonical(topology.Spec.DNS.Zone), Kept: s.now().UTC(), Serial: s.zone.Serial(),
	}
	for _, seed := range slots {
		out.Seeds = append(out.Seeds, knownSeed(seed))
	}
	for _, w := range s.watchers {
		pods, at, _ := w.lastKnown()
		if at.IsZero() {
			continue
		}
		c := knownCluster{
			Name: w.source.Cluster, Region: topology.RegionOf(w.source.Cluster), Namespace: w.source.Namespace,
			Services: w.source.Services, Known: at.UTC(), Pods: []knownPod{},
		}
		for _, p := range pods {
			c.Pods = append(c.Pods, knownPod{p.Replica.Pool, p.Replica.Ordinal, p.PodUID, p.IPs, p.Terminating, p.Sequence})
		}
		out.Clusters = append(out.Clusters, c)
	}
	slices.SortFunc(out.Clusters, func(a, b knownCluster) int { return strings.Compare(a.Name, b.Name) })
	return out, len(out.Clusters) > 0
}

const (
	// saveAfter is how long changes are batched before saving.
	saveAfter = time.Second
	// saveEvery is how often an unchanged state is saved, to refresh its timestamps.
	saveEvery = 5 * time.Minute
)

func (s *Server) keep(ctx context.Context) { s.afterChanges(ctx, saveAfter, saveEvery, s.save) }

// afterChanges calls action after changes (debounced), after each idle interval, and once more when ctx is done. It subscribes before
// each call, starting with the view from New, so that no change is missed.
func (s *Server) afterChanges(ctx context.Context, within, every time.Duration, do func(context.Context)) {
	replaced := s.begun
	for ended := false; !ended; {
		select {
		case <-replaced:
			sleep(ctx, within)
		case <-time.After(every):
		case <-ctx.Done():
		}
		ended, replaced = ctx.Err() != nil, s.Changed()
		do(context.WithoutCancel(ctx))
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// save logs a failure; the next change retries.
func (s *Server) save(ctx context.Context) {
	known, ok := s.known()
	if !ok {
		return // do not overwrite a previous state with an empty one
	}
	data, err := known.seal()
	if err == nil {
		err = s.state.Save(ctx, data)
	}
	if err != nil {
		s.log.Error("failed to save state; if the server restarts while the clusters are unreachable, it will return stale records or "+
			"SERVFAIL",
			"error", err)
		return
	}
	s.saved.Store(s.now().Unix())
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
	pending, err := atomicfile.PrepareAs(atomicfile.Machine{}, filepath.Join(dir, "."+name+".new"), data, 0o600)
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

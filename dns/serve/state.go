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

// State keeps what is known of the clusters over restarts: a server that starts while a cluster
// cannot be reached answers for it what was last known.
type State interface {
	// Load gives what Save was last given whole; nothing where nothing was saved yet.
	Load(ctx context.Context) ([]byte, error)
	// Save keeps the data whole, or leaves what was kept before.
	Save(ctx context.Context, data []byte) error
}

// stateVersion is the format of what is kept; unknown majors are not read.
const stateVersion = "1.2"

// sealedState is what is kept: the state, and its digest, since a flipped bit in an address is a wrong answer.
type sealedState struct {
	FormatVersion string          `json:"format_version"`
	SHA256        string          `json:"sha256"` // of State as it stands there, in hex
	State         json.RawMessage `json:"state"`
}

// knownState is what is known of the pods of one deployment.
type knownState struct {
	Deployment string         `json:"deployment"`
	Zone       string         `json:"zone"`
	Kept       time.Time      `json:"kept"`   // when; until then it was answered from
	Serial     uint32         `json:"serial"` // that was served; a later run begins serialReserve after it, or with its clock
	Clusters   []knownCluster `json:"clusters"`
	Seeds      []knownSeed    `json:"seeds,omitempty"` // behind the seed names, in their order; none while they are not known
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
	Services  map[string]string `json:"services"` // pool → governing service
	Known     time.Time         `json:"known"`    // when its API server last told anything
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

// serialReserve is how far serials may have moved after the state was last kept: a server that is killed has told
// secondaries of changes, one step or up to the clock each, that it had not written down, which takes saveAfter. Every
// start adds it, so it is no more than that needs: what starts add beyond the clock is kept by secondaries when the
// state is lost, and until the clock has come to it they take no change. Starts that are five minutes apart add
// nothing.
const serialReserve = 300

// foreignState is a state that is not ours: it must not be written over.
type foreignState struct{ error }

// Unwrap is what it says.
func (f foreignState) Unwrap() error { return f.error }

// seal is the state as it is kept.
func (k knownState) seal() ([]byte, error) {
	state, err := json.Marshal(k)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(state)
	return json.Marshal(sealedState{stateVersion, hex.EncodeToString(sum[:]), state})
}

// unsealState reads what is kept.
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
	if known.Kept.IsZero() { // it is of a version before 1.2, and was kept when the last cluster told something, or later
		for _, c := range known.Clusters {
			known.Kept = latest(known.Kept, c.Known)
		}
	}
	return known, nil
}

// known is the state to be kept now; false while nothing is known.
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
	// saveAfter is how long changes are collected before they are kept.
	saveAfter = time.Second
	// saveEvery is how often the state is kept without a change, for its times.
	saveEvery = 5 * time.Minute
)

// keep saves the state until ctx is done.
func (s *Server) keep(ctx context.Context) { s.afterChanges(ctx, saveAfter, saveEvery, s.save) }

// afterChanges does something after every change, once for all within a time, now and then without one, and once more when ctx is done. It
// waits for what follows on the view that it looked at before it did so, the first being that of New: a change between the two would be
// taken up minutes later.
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

// sleep returns after a time, or when ctx is done.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// save keeps the state; a failure is logged, and the next change tries again.
func (s *Server) save(ctx context.Context) {
	known, ok := s.known()
	if !ok {
		return // what another run kept is worth more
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

// StateFile keeps the state in a file of this path, mode 0600, replaced whole: a crash leaves the old one or the new one.
type StateFile string

var _ State = StateFile("")

// Load reads the file; one that does not exist holds nothing.
func (f StateFile) Load(context.Context) ([]byte, error) {
	data, err := os.ReadFile(string(f))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// Save replaces the file by way of another in its directory, of one name always: what a server left there that was killed
// while it wrote is written over, so that no number of crashes fills the disk.
func (f StateFile) Save(_ context.Context, data []byte) error {
	dir, name := filepath.Split(string(f))
	pending, err := atomicfile.PrepareAs(atomicfile.Machine{}, filepath.Join(dir, "."+name+".new"), data, 0o600)
	if err == nil {
		err = pending.Replace(string(f))
	}
	if err != nil {
		return fmt.Errorf("cannot save the DNS server state to %s: %w", f, err)
	}
	// the file is in its place; a directory that may not be read, or some file systems, cannot do it
	_ = atomicfile.SyncDir(filepath.Dir(string(f)))
	return nil
}

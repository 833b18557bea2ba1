package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// fault is a fault injected into one write.
type fault int

const (
	fine       fault = iota
	changed          // rejected with a conflict
	lostBefore       // fails, and is not applied
	lostAfter        // fails, but is applied
	crashBefore
	crashAfter
)

var (
	errCrash = errors.New("the quorate process crashed")
	errLost  = errors.New("connection reset")
)

// run is one quorate process that runs the engine, with its ports, journal and injected faults.
type run struct {
	*Fleet
	id           string
	cancel       context.CancelFunc
	dead         bool
	writes       int
	fault        func(op string, number int) fault
	entries      []journal.Entry
	intents      map[string]journal.Entry // by cluster
	open         map[string]journal.Entry // steps with an intent but no outcome
	oldestUsable map[string]int           // by cluster: no decision may rest on an older read
	on           func(rollout.Event)
	steps        map[string]planner.Step
	away         map[string]bool // unreachable or evacuated when it was planned
	without      []string        // excluded from the lock quorum
	epoch        int
	locked       grip
	mistaken     string // a cluster whose watch reaches a different, empty cluster
	stood        bool
	returns      bool
	removes      []regions.ReplicaID // these may be down
	enlarged     []*claim
	replaces     bool
	installs     bool // a static cluster may start serving while members are still starting
}

func (r *run) ports() rollout.Ports {
	ports := rollout.Ports{
		Observer: r, Objects: objectsPort{r}, StatefulSets: setsPort{r}, Pods: podsPort{r}, Records: recordsPort{r},
		Leases: leasesPort{r}, Fence: fencePort{r}, Evictions: evictionsPort{r}, Authority: r, Credentials: credentialsPort{r},
		Certificates: certificatesPort{r}, HandingOn: certificatesPort{r}, Faults: faultsPort{r}, Removal: removalPort{r}, Journal: r,
		MemberLists: listsPort{r}, Volumes: volumesPort{r}, Withdrawal: withdrawalPort{r}, Now: r.now, Clock: r.clock, Emit: r.emit,
		Disposal: disposalPort{r}, Resizing: resizingPort{r}, Retention: retentionPort{r}, Deletions: deletionsPort{r},
	}
	if r.topology.AsksCertManager() {
		ports.Files = certificatesPort{r}
	}
	return ports
}

func (r *run) emit(e rollout.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dead {
		return
	}
	r.logf("  [%s] %s %s %s", r.id, e.Type, e.Step, e.Message)
	if r.on != nil {
		r.on(e)
	}
}

func (f *Fleet) pause(ctx context.Context, d time.Duration) error {
	if !f.clock.Wait(ctx, nil, d) {
		return ctx.Err()
	}
	return nil
}

// maxLatency bounds the one-way latency of a request or response.
const maxLatency = 20 * time.Millisecond

func (r *run) latency() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.some(maxLatency)
}

// write is the path of every write. It adds latency in both directions, and may fail or crash the process.
func (r *run) write(ctx context.Context, c *cluster, op string, apply func() error) error {
	if err := r.pause(ctx, r.latency()); err != nil {
		return err
	}
	err := r.applied(c, op, apply)
	if errors.As(err, &unreachableError{}) {
		return errors.Join(err, r.pause(ctx, time.Second))
	}
	return errors.Join(err, r.pause(ctx, r.latency()))
}

func (r *run) applied(c *cluster, op string, apply func() error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dead {
		return errCrash
	}
	r.writes++
	f := fine
	if r.fault != nil {
		f = r.fault(op, r.writes)
	}
	if f != fine {
		r.faulty = true
		r.logf("  [%s] write %d %s: fault %d", r.id, r.writes, op, f)
	}
	switch {
	case f == crashBefore:
		return r.crash()
	case c.silent:
		return c.unreachable()
	case f == changed:
		return rollout.ErrChanged
	case f == lostBefore:
		return errLost
	}
	err := apply()
	switch op {
	case "record", "refuse-evictions", "allow-evictions": // not part of the cached cluster state
	case "exec": // the database spans all clusters
		r.changes++
	default:
		c.stir()
	}
	if op != "renew" {
		checkRetainedVisible(r.Fleet) // the process can be killed after any write
	}
	switch f {
	case crashAfter:
		return r.crash()
	case lostAfter:
		return errLost
	default: // no fault, or handled above
	}
	return err
}

// crash simulates kill -9.
func (r *run) crash() error {
	r.logf("  [%s] dies", r.id)
	r.faulty = true
	r.dead = true
	r.cancel()
	return errCrash
}

// Append writes a journal entry durably.
func (r *run) Append(e journal.Entry) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dead {
		return errCrash
	}
	r.writes++
	f := fine
	if r.fault != nil {
		f = r.fault("journal", r.writes)
	}
	if f == crashBefore {
		return r.crash()
	}
	if e.Event == journal.StepIntended {
		r.intents[e.Cluster] = e
	}
	e.Seen = nil // only the last intent's resource versions are needed later
	r.entries = append(r.entries, e)
	switch e.Event {
	case journal.StepIntended:
		r.open[e.Step] = e
	case journal.StepDone, journal.StepFailed, journal.StepSkipped:
		r.ended(e)
		delete(r.open, e.Step)
		for name, c := range r.clusters {
			r.oldestUsable[name] = c.version
		}
	default: // other entries neither open nor close a step
	}
	if f == crashAfter {
		return r.crash()
	}
	return nil
}

type setsPort struct{ *run }

// Install creates a StatefulSet with enough replicas to adopt its orphaned pods. The partition is pinned, and owned by the engine.
func (p setsPort) Install(ctx context.Context, cluster string, object map[string]any, partition int) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "install", func() error {
		p.permitted(cluster, "install")
		name := planner.RefOf(object).Name
		if c.ending[name] != nil {
			p.violation("%s was created in %s before the deletion of the previous StatefulSet had finished", name, cluster)
			return nil
		}
		if c.sets[name] == nil {
			if err := c.admit("create", "statefulsets", name); err != nil {
				return err
			}
			s := &set{cluster: c, setName: name, uid: name + strings.Repeat("'", c.installed[name]), object: object}
			c.sets[name], c.templates[name] = s, regions.VolumesOf(object)
			c.installed[name]++
			s.rolloutOwned = true
			room := s.takeUp()
			s.write(func(n *spec) { n.replicas, n.partition, n.template = room, max(room, partition), templateOf(object) })
		}
		if !regions.SameVolumes(regions.VolumesOf(object), c.templates[name]) {
			return errors.New(rejected(planner.RefOf(object), c.sets[name].object, object))
		}
		c.objects[planner.RefOf(object)] = object
		return nil
	})
}

// SetRollout writes the replica count and partition with a resourceVersion precondition.
func (p setsPort) SetRollout(ctx context.Context, cluster, pool string, replicas, partition int, version string) (string, error) {
	c := p.clusters[cluster]
	after := ""
	err := p.write(ctx, c, "set-rollout", func() error {
		s := c.sets[pool]
		op := fmt.Sprintf("replicas %d partition %d of %s/%s", replicas, partition, cluster, pool)
		p.permitted(cluster, op)
		if version == "" {
			p.violation("%s without a resourceVersion", op)
		}
		if version != strconv.Itoa(s.version) {
			return fmt.Errorf("%w: %s is at resourceVersion %d", rollout.ErrChanged, pool, s.version)
		}
		if err := c.admit("patch", "statefulsets", pool); err != nil && replicas < s.spec.replicas {
			return err
		}
		if intent, _ := p.lastIntent(cluster); p.database.initialised && !p.installs && replicas > s.spec.replicas+1 &&
			!p.restarts(intent) {
			p.violation("%s adds several replicas at once", op)
		}
		p.decided(cluster, op, p.freed(s, partition))
		p.resized(s, replicas)
		if replicas > s.spec.replicas {
			p.named(op)
			c.secured(op)
			if !p.topology.RunsListMembers() {
				p.grown(cluster, op)
			}
		}
		if s.epoch > p.epoch {
			p.violation("%s by a run with lock epoch %d, after a run with epoch %d had taken over the StatefulSet", op, p.epoch, s.epoch)
		}
		s.lastWriter, s.lastWritten = p.id, p.now()
		s.rolloutOwned, s.released = true, false
		p.logf("  [%s] %s", p.id, op)
		s.write(func(n *spec) { n.replicas, n.partition = replicas, partition })
		after = strconv.Itoa(s.version)
		return nil
	})
	return after, err
}

// freed returns the replicas that the controller would replace at a lower partition.
func (r *run) freed(s *set, partition int) []regions.ReplicaID {
	var out []regions.ReplicaID
	update := s.revisionFor(s.spec.template)
	for i := partition; i < min(s.spec.partition, s.spec.replicas); i++ {
		if q := s.pods[s.podName(i)]; q != nil && q.revision != update {
			out = append(out, s.id(i))
		}
	}
	slices.SortFunc(out, func(a, b regions.ReplicaID) int { return b.Ordinal - a.Ordinal })
	return out
}

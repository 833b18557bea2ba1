package fleet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// sights are the conditions that runs waited for and observed, with how long each held. They mention no run ID, pod UID or time, so
// different runs that reach the same state can be compared. The simulator's mutex guards all fields.
type sights struct {
	lasted map[string]time.Duration
	before map[string]string // by cluster
	pods   map[string]bool   // by podAndVolumeID
}

// looks starts recording the conditions that runs verify.
func (f *fleet) looks() *sights {
	s := &sights{lasted: map[string]time.Duration{}, before: map[string]string{}, pods: map[string]bool{}}
	f.do(func() {
		for name, c := range f.clusters {
			s.before[name] = fmt.Sprint(c.chains())
			for _, p := range c.pods {
				s.pods[p.life()] = true
			}
		}
		f.seen = s
	})
	return s
}

// life includes the volume, because a pod that waited for a lost volume may start with another one.
func (p *pod) life() string {
	if disk := p.diskOf(p.id); disk != nil {
		return p.uid + " " + disk.name
	}
	return p.uid
}

func (s *sights) saw(lasted time.Duration, format string, args ...any) {
	if s == nil {
		return // a late call from a crashed run
	}
	what := fmt.Sprintf(format, args...)
	s.lasted[what] = max(s.lasted[what], lasted)
}

// unseen returns the conditions in baseline that were not verified, or not for long enough.
func (s *sights) unseen(others map[string]time.Duration) []string {
	var out []string
	for _, what := range slices.Sorted(maps.Keys(others)) {
		if lasted, seen := s.lasted[what]; !seen || lasted < others[what] {
			out = append(out, what)
		}
	}
	return out
}

// serving lists the serving replicas with their image tags, and marks pods created since recording started. The caller must hold the
// mutex.
func (s *sights) serving(f *Fleet) string {
	var out []string
	for _, name := range f.names() {
		for _, p := range f.clusters[name].sortedPods() {
			if !p.up() {
				continue
			}
			what := fmt.Sprint(p.id, " ", p.image[strings.LastIndexByte(p.image, ':')+1:])
			if !s.pods[p.life()] {
				what += " anew"
			}
			out = append(out, what)
		}
	}
	return strings.Join(out, ", ")
}

// anew reports whether a serving pod was created since recording started. The caller must hold the mutex.
func (s *sights) anew(f *Fleet) bool { return strings.Contains(s.serving(f), " anew") }

// event records a health check or soak that has finished. The caller must hold the mutex.
func (f *fleet) event(steps map[string]planner.Step, e rollout.Event) {
	if f.seen == nil || e.Type != rollout.EventStepDone {
		return
	}
	lasted, _ := time.ParseDuration(steps[e.Step].Payload.Duration)
	switch planner.Kind(e.Kind) {
	case planner.KindProbe:
		f.seen.saw(lasted, "the database is well with %s", f.seen.serving(f.Fleet))
	case planner.KindSoak:
		f.seen.saw(lasted, "all stay ready with %s", f.seen.serving(f.Fleet))
	default: // the port wrappers below record the other checks
	}
}

// watching adds the wrappers that record conditions and take over Leases, if they are enabled.
func (f *fleet) watching(p rollout.Ports) rollout.Ports {
	if f.seen != nil {
		p.Authority, p.Certificates = seenNameServer{p.Authority, f}, seenCertificates{p.Certificates, f}
	}
	if f.diedHere {
		p.Leases = inherited{p.Leases, f}
	}
	return p
}

// inherited acquires the Leases of the crashed run without waiting for them to expire.
type inherited struct {
	rollout.Leases
	f *fleet
}

func (l inherited) Acquire(ctx context.Context, cluster, holder string, waiting func(string)) error {
	l.f.do(func() {
		if of := &l.f.clusters[cluster].lease; of.holder == "killed" {
			of.holder = ""
		}
	})
	return l.Leases.Acquire(ctx, cluster, holder, waiting)
}

type seenNameServer struct {
	rollout.Authority
	f *fleet
}

func (a seenNameServer) Lookup(ctx context.Context, name string) ([]string, error) {
	answer, err := a.Authority.Lookup(ctx, name)
	if err != nil {
		return answer, err
	}
	a.f.mu.Lock()
	defer a.f.mu.Unlock()
	for _, cluster := range a.f.names() {
		for _, p := range a.f.clusters[cluster].sortedPods() {
			if p.name() != name {
				continue
			}
			if p.up() && len(answer) > 0 && a.f.database.published[name] == p.ip {
				a.f.seen.saw(0, "%s leads to it at %s", p.id, p.image)
			}
			return answer, nil
		}
	}
	if len(answer) == 0 {
		a.f.seen.saw(0, "%s leads nowhere", name)
	}
	return answer, nil
}

func (a seenNameServer) Answers(ctx context.Context, cluster string) error {
	err := a.Authority.Answers(ctx, cluster)
	if err == nil {
		a.f.do(func() { a.f.seen.saw(0, "the name server of %s answers", cluster) })
	}
	return err
}

type seenCertificates struct {
	rollout.Certificates
	f *fleet
}

func (c seenCertificates) Shown(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool, error) {
	shown, err := c.Certificates.Shown(ctx, id, state)
	if shown && err == nil {
		c.f.do(func() {
			before := ""
			if c.f.seen != nil {
				before = c.f.seen.before[id.Cluster]
			}
			c.f.seen.saw(0, "%s shows what it was given in generation %d, anew: %t", id, state.Generation,
				fmt.Sprint(state.Chains) != before)
		})
	}
	return shown, err
}

package simulator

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

// verifiedConditions are the conditions that runs waited for and observed, with how long each held. They mention no run ID, pod UID or
// time, so different runs that reach the same state can be compared. The simulator's mutex guards all fields.
type verifiedConditions struct {
	durations           map[string]time.Duration
	initialCertificates map[string]string // by cluster
	initialPods         map[string]bool   // by podAndVolumeID
	// beforeUpdates has the serving replicas at the start of every update but the first.
	beforeUpdates []string
}

// recordConditions starts recording the conditions that runs verify.
func (f *testSimulator) recordConditions() *verifiedConditions {
	s := &verifiedConditions{
		durations: map[string]time.Duration{}, initialCertificates: map[string]string{},
		initialPods: map[string]bool{},
	}
	f.mutateLocked(func() {
		for name, c := range f.clusters {
			s.initialCertificates[name] = fmt.Sprint(c.certificateChains())
			for _, p := range c.pods {
				s.initialPods[p.podAndVolumeID()] = true
			}
		}
		f.conditions = s
	})
	return s
}

// podAndVolumeID includes the volume, because a pod that waited for a lost volume may start with another one.
func (p *fakePod) podAndVolumeID() string {
	if disk := p.sim.dataVolumeOf(p.id); disk != nil {
		return p.uid + " " + disk.name
	}
	return p.uid
}

func (s *verifiedConditions) recordCondition(duration time.Duration, format string, args ...any) {
	if s == nil {
		return // a late call from a crashed run
	}
	condition := fmt.Sprintf(format, args...)
	s.durations[condition] = max(s.durations[condition], duration)
}

// missingConditions returns the conditions in baseline that were not verified, or not for long enough.
func (s *verifiedConditions) missingConditions(baseline map[string]time.Duration) []string {
	var out []string
	for _, condition := range slices.Sorted(maps.Keys(baseline)) {
		if duration, seen := s.durations[condition]; !seen || duration < baseline[condition] {
			out = append(out, condition)
		}
	}
	return out
}

// recordUpdate ignores a step that repairs a replica which is down. The caller must hold the mutex.
func (s *verifiedConditions) recordUpdate(f *Simulator, step planner.Step) {
	serving := s.describeServingReplicas(f)
	isServing := func(id regions.ReplicaID) bool { return strings.Contains(serving, id.String()+" ") }
	if step.Kind == planner.KindPartition && slices.ContainsFunc(step.Disrupts, isServing) && s.hasRecreatedPod(f) {
		s.beforeUpdates = append(s.beforeUpdates, serving)
	}
}

// withActualBatches replaces the conditions about a partly updated database by those about the states in which the updates began.
func (s *verifiedConditions) withActualBatches(baseline map[string]time.Duration, oldTag string) map[string]time.Duration {
	out := maps.Clone(baseline)
	maps.DeleteFunc(out, func(condition string, _ time.Duration) bool {
		return strings.Contains(condition, " recreated") && strings.Contains(condition, " "+oldTag)
	})
	for _, serving := range s.beforeUpdates {
		out["the database is well with "+serving], out["all stay ready with "+serving] = 0, time.Second
	}
	return out
}

// describeServingReplicas lists the serving replicas with their image tags, and marks pods created since recording started. The caller
// must hold the mutex.
func (s *verifiedConditions) describeServingReplicas(f *Simulator) string {
	var out []string
	for _, name := range f.clusterNames() {
		for _, p := range f.clusters[name].sortedPods() {
			if !p.isUp() {
				continue
			}
			condition := fmt.Sprint(p.id, " ", p.image[strings.LastIndexByte(p.image, ':')+1:])
			if !s.initialPods[p.podAndVolumeID()] {
				condition += " recreated"
			}
			out = append(out, condition)
		}
	}
	return strings.Join(out, ", ")
}

// hasRecreatedPod reports whether a serving pod was created since recording started. The caller must hold the mutex.
func (s *verifiedConditions) hasRecreatedPod(f *Simulator) bool {
	return strings.Contains(s.describeServingReplicas(f), " recreated")
}

// recordCompletedCheck records a health check or soak that has finished. The caller must hold the mutex.
func (f *testSimulator) recordCompletedCheck(steps map[string]planner.Step, e rollout.Event) {
	if f.conditions != nil && e.Type == rollout.EventStepStart {
		f.conditions.recordUpdate(f.Simulator, steps[e.Step])
	}
	if f.conditions == nil || e.Type != rollout.EventStepDone {
		return
	}
	duration, _ := time.ParseDuration(steps[e.Step].Payload.Duration)
	switch planner.Kind(e.Kind) {
	case planner.KindHealthCheck:
		f.conditions.recordCondition(duration, "the database is well with %s", f.conditions.describeServingReplicas(f.Simulator))
	case planner.KindSoak:
		f.conditions.recordCondition(duration, "all stay ready with %s", f.conditions.describeServingReplicas(f.Simulator))
	default: // the port wrappers below record the other checks
	}
}

// wrapPorts adds the wrappers that record conditions and take over Leases, if they are enabled.
func (f *testSimulator) wrapPorts(p rollout.Ports) rollout.Ports {
	if f.conditions != nil {
		p.DNS, p.Certificates = recordingDNSPort{p.DNS, f}, recordingCertificatesPort{p.Certificates, f}
	}
	if f.takeOverLeases {
		p.Leases = noWaitLeases{p.Leases, f}
	}
	return p
}

// noWaitLeases acquires the Leases of the crashed run without waiting for them to expire.
type noWaitLeases struct {
	rollout.Leases
	f *testSimulator
}

func (l noWaitLeases) Acquire(ctx context.Context, cluster, holder string, waiting func(string)) error {
	l.f.mutateLocked(func() {
		if current := &l.f.clusters[cluster].lease; current.holder == "killed" {
			current.holder = ""
		}
	})
	return l.Leases.Acquire(ctx, cluster, holder, waiting)
}

type recordingDNSPort struct {
	rollout.DNSServers
	f *testSimulator
}

func (a recordingDNSPort) Lookup(ctx context.Context, name string) ([]string, error) {
	answer, err := a.DNSServers.Lookup(ctx, name)
	if err != nil {
		return answer, err
	}
	a.f.mu.Lock()
	defer a.f.mu.Unlock()
	for _, cluster := range a.f.clusterNames() {
		for _, p := range a.f.clusters[cluster].sortedPods() {
			if p.dnsName() != name {
				continue
			}
			if p.isUp() && len(answer) > 0 && a.f.database.dnsRecords[name] == p.ip {
				a.f.conditions.recordCondition(0, "%s leads to it at %s", p.id, p.image)
			}
			return answer, nil
		}
	}
	if len(answer) == 0 {
		a.f.conditions.recordCondition(0, "%s leads nowhere", name)
	}
	return answer, nil
}

func (a recordingDNSPort) CheckServers(ctx context.Context, cluster string) error {
	err := a.DNSServers.CheckServers(ctx, cluster)
	if err == nil {
		a.f.mutateLocked(func() { a.f.conditions.recordCondition(0, "the name server of %s answers", cluster) })
	}
	return err
}

type recordingCertificatesPort struct {
	rollout.CertificateIssuer
	f *testSimulator
}

func (c recordingCertificatesPort) PresentsCertificate(ctx context.Context, id regions.ReplicaID, state regions.CertificatesState) (bool,
	error,
) {
	shown, err := c.CertificateIssuer.PresentsCertificate(ctx, id, state)
	if shown && err == nil {
		c.f.mutateLocked(func() {
			before := ""
			if c.f.conditions != nil {
				before = c.f.conditions.initialCertificates[id.Cluster]
			}
			c.f.conditions.recordCondition(0, "%s shows what it was given in generation %d, anew: %t", id, state.Generation,
				fmt.Sprint(state.Chains) != before)
		})
	}
	return shown, err
}

// Package kubelet is the sandbox's simulator. It acts as the kubelet of every node (pod status, exec, logs and deletion) and as the
// volume provisioner, and hosts the simulated database, which spans all clusters.
//
// Packages pods, database and cockroach make the decisions; this package watches the API servers, writes the results and serves requests.
// Start with Run and Simulator in simulator.go.
package kubelet

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"github.com/google/uuid"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/cmd/sandbox/internal/admin"
	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/database"
	"quorate.dev/quorate/cmd/sandbox/internal/guests"
	"quorate.dev/quorate/cmd/sandbox/internal/pods"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// Player holds the simulated state of all clusters of a sandbox.
type Player struct {
	sandbox string
	version string // reported by the nodes
	dir     state.Dir
	log     *slog.Logger
	now     func() time.Time

	sessions map[string]*session // by cluster; read-only after startup
	policies bool

	processes   *processes
	nameServers *nameServers

	mu        sync.Mutex // guards the fields below
	settings  admin.Settings
	world     *database.World
	addresses map[string]*pods.Addresses
	played    map[types.UID]*playedPod
	wake      map[string]func(namespacedName string) // by cluster
}

var _ admin.Player = (*Player)(nil)

// playedPod is the simulator's state for one pod.
type playedPod struct {
	cluster  string
	key      string // namespace/name
	line     pods.Timeline
	ip       netip.Addr
	database bool
	ready    bool // the last readiness written for a database pod
}

// podView is a pod with the node, PVC and Secret state that determines its status.
type podView struct {
	cluster string
	pod     *corev1.Pod
	hostIP  string
	claim   func(name string) types.UID // empty for a missing or unbound PVC
	// mountPending means that a mounted Secret is missing. failsOnStart means that the process exits immediately, for example because of
	// invalid certificates.
	unmounted, fails bool
	// reportsReadiness is set for a DNS server pod, whose readiness is in ready.
	judged, ready bool
}

// newPlayer returns a Simulator that resumes from the sandbox's saved state.
func newPlayer(dir state.Dir, spec *state.Spec, log *slog.Logger) (*Player, error) {
	saved, err := loadMemory(dir.PlayerState())
	if err != nil {
		return nil, err
	}
	p := &Player{
		sandbox: spec.Name, version: cmp.Or(spec.Kubernetes, binaries.KubernetesVersion), dir: dir, log: log, now: time.Now,
		settings: saved.Settings, world: saved.World, policies: spec.Policies,
		addresses: map[string]*pods.Addresses{}, played: map[types.UID]*playedPod{}, wake: map[string]func(string){},
		processes: &processes{byID: map[types.UID]*process{}},
	}
	p.nameServers = newNameServers(dir, guests.Program(spec.Quorate), func() time.Time { return p.now() })
	p.world.Settings = p.settings.Database
	p.world.Apart = func(a, b database.Replica) bool { return spec.Policies && p.apart(a, b) || p.processes.strangers(a, b) }
	p.world.Certified = p.processes.certified
	for _, cluster := range spec.Clusters {
		p.addresses[cluster.Name], err = pods.NewAddresses(cluster.PodCIDR, saved.Addresses[cluster.Name])
		if err != nil {
			return nil, fmt.Errorf("cluster %s: %w", cluster.Name, err)
		}
	}
	return p, nil
}

// decide starts or stops the pod's database node, if it has one, and returns the pod's next status.
func (p *Player) decide(view podView) (pods.Decision, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.now()
	played := p.track(view)
	if err := p.assignAddress(played, view); err != nil {
		return pods.Decision{}, err
	}
	facts := pods.Facts{
		PodIP: played.ip.String(), HostIP: view.hostIP, Delays: p.settings.Of(view.cluster), Unmounted: view.unmounted, Fails: view.fails,
		Judged: view.judged, Ready: view.ready, Lasts: len(guests.FindProbe(view.pod)) > 0,
	}
	if view.pod.Spec.HostNetwork {
		facts.PodIP = view.hostIP
	}
	invocation, isDatabase := database.FindInvocation(view.pod, facts.PodIP, facts.HostIP)
	played.database, facts.Judged = isDatabase, isDatabase || view.judged
	decision := pods.Decide(view.pod, &played.line, facts, now)
	if !isDatabase {
		return decision, nil
	}
	changed := false
	if decision.Running {
		replica := replicaOf(view, invocation, facts.PodIP)
		if replica.Disk == "" {
			return pods.Decision{}, fmt.Errorf("pod %s: PVC %s has not been observed yet", played.key, invocation.StoreClaim)
		}
		changed = p.world.Start(replica, played.line.Started.Add(facts.Delays.Start), now, uuid.NewString)
	} else {
		changed = p.world.Stop(string(view.pod.UID), now)
	}
	changed = p.world.Settle(now) || changed
	if changed {
		p.remember()
	}
	facts.Ready = p.world.Ready(string(view.pod.UID), now)
	played.ready = facts.Ready
	p.wakeChanged(now)
	return pods.Decide(view.pod, &played.line, facts, now), nil
}

// track returns the pod's state, creating it if necessary.
func (p *Player) track(view podView) *playedPod {
	played, ok := p.played[view.pod.UID]
	if !ok {
		played = &playedPod{cluster: view.cluster, key: view.pod.Namespace + "/" + view.pod.Name}
		p.played[view.pod.UID] = played
	}
	return played
}

// assignAddress allocates an IP address for a new pod, or adopts the one in its status.
func (p *Player) assignAddress(played *playedPod, view podView) error {
	if played.ip.IsValid() || view.pod.Spec.HostNetwork {
		return nil
	}
	addresses := p.addresses[view.cluster]
	if existing, err := netip.ParseAddr(view.pod.Status.PodIP); err == nil {
		played.ip = existing
		addresses.Use(existing)
		return nil
	}
	address, err := addresses.Next()
	if err != nil {
		return fmt.Errorf("assign an IP address to pod %s in cluster %s: %w", played.key, view.cluster, err)
	}
	played.ip = address
	p.remember()
	return nil
}

func replicaOf(view podView, invocation database.Invocation, ip string) database.Replica {
	disk := string(view.pod.UID)
	if invocation.StoreClaim != "" {
		disk = string(view.claim(invocation.StoreClaim))
	}
	return database.Replica{
		Cluster: view.cluster, Namespace: view.pod.Namespace, Pod: view.pod.Name, PodUID: string(view.pod.UID), Disk: disk,
		Address: invocation.Host + ":" + invocation.Port, IP: ip, Locality: invocation.Locality, Build: invocation.Build,
		Seeds: invocation.Seeds, SingleNode: invocation.SingleNode, ClusterName: invocation.ClusterName,
	}
}

// wakeChanged requeues every database pod whose readiness differs from its last written status.
func (p *Player) wakeChanged(now time.Time) {
	for uid, played := range p.played {
		if played.database && played.ready != p.world.Ready(string(uid), now) && p.wake[played.cluster] != nil {
			p.wake[played.cluster](played.key)
		}
	}
}

func (p *Player) gone(uid types.UID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.forget(uid)
	if p.world.Stop(string(uid), p.now()) {
		p.remember()
		p.wakeChanged(p.now())
	}
}

// forget drops the pod's state, stops its DNS server and releases its IP address.
func (p *Player) forget(uid types.UID) {
	p.processes.forget(uid)
	p.nameServers.forget(uid)
	played, ok := p.played[uid]
	if !ok {
		return
	}
	if played.ip.IsValid() {
		p.addresses[played.cluster].Free(played.ip)
	}
	delete(p.played, uid)
}

// retain drops the state of all pods and disks of the cluster, except those listed.
func (p *Player) retain(cluster string, podUIDs, claimUIDs map[string]bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for uid, played := range p.played {
		if played.cluster == cluster && !podUIDs[string(uid)] {
			p.forget(uid)
		}
	}
	if p.world.Retain(cluster, podUIDs, claimUIDs, p.now()) {
		p.remember()
		p.wakeChanged(p.now())
	}
}

// serve registers the function that requeues a pod of the cluster, or nil while the cluster is not watched.
func (p *Player) serve(cluster string, wake func(key string)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wake[cluster] = wake
}

// State returns the current simulated state.
func (p *Player) State() admin.State {
	p.mu.Lock()
	defer p.mu.Unlock()
	return admin.Describe(p.sandbox, p.settings, p.world, p.now())
}

// Change updates the settings and requeues all pods.
func (p *Player) Change(change admin.Change) (admin.Settings, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, ok := p.addresses[change.Cluster]; change.Cluster != "" && !ok {
		return admin.Settings{}, fmt.Errorf("sandbox %s has no cluster %q", p.sandbox, change.Cluster)
	}
	p.settings = change.Apply(p.settings)
	p.world.Settings = p.settings.Database
	p.remember()
	for _, played := range p.played {
		if p.wake[played.cluster] != nil {
			p.wake[played.cluster](played.key)
		}
	}
	return p.settings, nil
}

// Run runs the simulator until ctx is done.
func Run(ctx context.Context, dir state.Dir, spec *state.Spec, log *slog.Logger) error {
	player, err := newPlayer(dir, spec, log)
	if err != nil {
		return err
	}
	if err := guests.Clear(ctx, player.nameServers.dir); err != nil {
		return err
	}
	defer player.nameServers.endAll()
	sessions := map[string]*session{}
	player.sessions = sessions
	for _, cluster := range spec.Clusters {
		sessions[cluster.Name] = newSession(player, cluster)
	}
	stop, err := listen(ctx, player, spec, sessions)
	if err != nil {
		return err
	}
	defer stop()
	log.Info("playing", "sandbox", spec.Name, "clusters", len(spec.Clusters))
	var group sync.WaitGroup
	for _, session := range sessions {
		group.Go(func() { session.run(ctx) })
	}
	group.Wait()
	log.Info("stopped", "sandbox", spec.Name)
	return nil
}

package kubelet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os/exec"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"quorate.dev/quorate/cmd/sandbox/internal/cockroach"
	"quorate.dev/quorate/cmd/sandbox/internal/database"
	"quorate.dev/quorate/cmd/sandbox/internal/guests"
)

const (
	tripMicros  = 100 // connection time between any two simulated pods
	questionFor = 5 * time.Second
)

// asked returns the probes in a command that `quorate preflight` runs: quorate in a probe pod, or a script in a replica. It returns nil
// for any other command.
func asked(argv []string) []string {
	switch {
	case len(argv) > 3 && path.Base(argv[0]) == "quorate" && argv[1] == "probe" && argv[2] == "reach":
		return argv[3:]
	case len(argv) > 4 && argv[0] == "bash" && argv[3] == "quorate-preflight":
		return argv[4:]
	}
	return nil
}

// answers prints one line for each KIND=TARGET probe: the kind, the target, "ok" or "failed", and the duration or error.
func (e execution) answers(ctx context.Context, questions []string) cockroach.Result {
	ctx, cancel := context.WithTimeout(ctx, questionFor)
	defer cancel()
	lines := make([]string, len(questions))
	var group sync.WaitGroup
	for i, question := range questions {
		group.Go(func() {
			kind, target, _ := strings.Cut(question, "=")
			micros, err := 0, error(nil)
			switch kind {
			case "tcp":
				micros, err = tripMicros, e.connect(target)
			case "name":
				_, err = e.lookUp(ctx, target)
			case "authority":
				err = e.askAuthority(ctx, target)
			default:
				err = errors.New("the sandbox does not simulate this kind of probe")
			}
			lines[i] = fmt.Sprintf("%s\t%s\tok\t%d\n", kind, target, micros)
			if err != nil {
				lines[i] = fmt.Sprintf("%s\t%s\tfailed\t%s\n", kind, target, strings.Join(strings.Fields(err.Error()), " "))
			}
		})
	}
	group.Wait()
	return cockroach.Result{Stdout: strings.Join(lines, "")}
}

// connect simulates a TCP connection to a pod in any cluster.
func (e execution) connect(target string) error {
	to, err := netip.ParseAddrPort(target)
	if err != nil {
		return fmt.Errorf("the sandbox can connect to pods only by IP address: %w", err)
	}
	for _, session := range e.player.sessions {
		pods := session.podsWhere(func(p *corev1.Pod) bool { return p.Status.PodIP == to.Addr().String() && running(p) })
		switch {
		case len(pods) == 0:
			continue
		case !e.player.opens(endOf(e.session, e.pod, ""), endOf(session, pods[0], target)):
			return errors.New("i/o timeout")
		case !listens(pods[0], int32(to.Port())):
			return errors.New("connection refused")
		}
		return nil
	}
	return errors.New("no route to host")
}

// endOf converts a pod to a Replica with only the fields that NetworkPolicy evaluation needs.
func endOf(in *session, pod *corev1.Pod, address string) database.Replica {
	_, port, _ := strings.Cut(address, ":")
	return database.Replica{
		Cluster: in.cluster.Name, Namespace: pod.Namespace, Pod: pod.Name, IP: pod.Status.PodIP, Address: ":" + port,
	}
}

func listens(pod *corev1.Pod, port int32) bool {
	return slices.Contains(guests.FindProbe(pod), port) || slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.ContainerPort == port })
	})
}

// podsWhere returns the cluster's matching pods, or nil while the cluster is not watched.
func (s *session) podsWhere(is func(*corev1.Pod) bool) []*corev1.Pod {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.pods == nil {
		return nil
	}
	all, err := s.pods.List(labels.Everything())
	if err != nil {
		return nil // Cache-backed listers never fail.
	}
	return slices.DeleteFunc(slices.Clone(all), func(p *corev1.Pod) bool { return !is(p) })
}

// lookUp resolves a name as the pod's resolver would. A pod whose dnsConfig points to in-cluster DNS servers queries them. For other
// pods, the cluster DNS resolves the advertised names of database nodes.
func (e execution) lookUp(ctx context.Context, name string) ([]netip.Addr, error) {
	unknown := fmt.Errorf("lookup %s: no such host", name)
	switch server := e.nameServer(); {
	case !e.session.findsNames(e.pod):
		return nil, fmt.Errorf("lookup %s: i/o timeout", name)
	case name == apiHost:
		return []netip.Addr{e.session.service(1)}, nil
	case server != "":
		return e.askServer(ctx, server, name)
	}
	e.player.mu.Lock()
	defer e.player.mu.Unlock()
	if _, member, _ := e.player.world.Dial(name, string(e.pod.UID), e.player.now()); member != nil {
		if address, err := netip.ParseAddr(member.IP); err == nil {
			return []netip.Addr{address}, nil
		}
	}
	return nil, unknown
}

// nameServer returns the first DNS server in the pod's dnsConfig, or "" if the pod uses the cluster DNS.
func (e execution) nameServer() string {
	if e.pod.Spec.DNSPolicy != corev1.DNSNone || e.pod.Spec.DNSConfig == nil || len(e.pod.Spec.DNSConfig.Nameservers) == 0 {
		return ""
	}
	return e.pod.Spec.DNSConfig.Nameservers[0]
}

func (e execution) askServer(ctx context.Context, server, name string) ([]netip.Addr, error) {
	address, err := e.behind(server)
	if err != nil {
		return nil, err
	}
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}}
	return resolver.LookupNetIP(ctx, "ip4", strings.TrimSuffix(name, ".")+".")
}

// behind returns the loopback address of a ready DNS server behind the Service IP. Like the real forwarder, it refuses clients outside
// the cluster's pod CIDRs.
func (e execution) behind(service string) (string, error) {
	selector := e.session.selectorOf(service)
	if selector == nil {
		return "", fmt.Errorf("no Service of cluster %s has the address %s: i/o timeout", e.session.cluster.Name, service)
	}
	for _, pod := range e.session.podsWhere(func(p *corev1.Pod) bool { return selector.Matches(labels.Set(p.Labels)) }) {
		server := e.player.nameServers.of(pod.UID)
		if server == nil || !server.Ready() {
			continue
		}
		if address, err := netip.ParseAddr(e.pod.Status.PodIP); err != nil || !server.Admits(address) {
			return "", fmt.Errorf("the DNS server returned REFUSED: %s is not in the podCIDRs of cluster %s", e.pod.Status.PodIP,
				e.session.cluster.Name)
		}
		return server.Address(server.Listen), nil
	}
	return "", errors.New("connection refused")
}

// selectorOf returns the selector of the Service with this cluster IP, or nil if there is none.
func (s *session) selectorOf(address string) labels.Selector {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.services == nil {
		return nil
	}
	all, err := s.services.List(labels.Everything())
	if err != nil {
		return nil // Cache-backed listers never fail.
	}
	for _, service := range all {
		if service.Spec.ClusterIP == address && len(service.Spec.Selector) > 0 {
			return labels.SelectorFromSet(service.Spec.Selector)
		}
	}
	return nil
}

// askAuthority runs quorate to check that a DNS server is authoritative for a name. The target has the form HOST:PORT/NAME. Outside the
// sandbox, only loopback addresses are reachable.
func (e execution) askAuthority(ctx context.Context, target string) error {
	server, name, _ := strings.Cut(target, "/")
	host, _, err := net.SplitHostPort(server)
	if err != nil {
		return fmt.Errorf("parse the DNS server address: %w", err)
	}
	if address, err := netip.ParseAddr(host); err != nil || !address.IsLoopback() {
		if server, err = e.behind(host); err != nil {
			return err
		}
	}
	if e.player.nameServers.program == "" {
		return errNoProgram
	}
	out, err := exec.CommandContext(ctx, e.player.nameServers.program, "probe", "reach", "authority="+server+"/"+name).Output()
	if err != nil {
		return fmt.Errorf("query the DNS server: %w", err)
	}
	fields := strings.Split(strings.TrimSpace(string(out)), "\t")
	if len(fields) == 4 && fields[2] == "ok" {
		return nil
	}
	return errors.New(fields[len(fields)-1])
}

// getent prints the addresses of a name in a pod that uses in-cluster DNS servers. Other pods behave as if getent were not installed,
// because the cluster DNS is simulated only for databases.
func (e execution) getent(ctx context.Context, argv []string) cockroach.Result {
	if len(argv) != 3 || e.nameServer() == "" {
		return notFound(argv[0])
	}
	ctx, cancel := context.WithTimeout(ctx, questionFor)
	defer cancel()
	addresses, err := e.lookUp(ctx, argv[2])
	if err != nil {
		return cockroach.Result{Code: 2}
	}
	var out strings.Builder
	for _, address := range addresses {
		if argv[1] == "ahosts" {
			fmt.Fprintf(&out, "%-15s STREAM %s\n%-15s DGRAM\n%-15s RAW\n", address, argv[2], address, address)
		} else {
			fmt.Fprintf(&out, "%-15s %s\n", address, argv[2])
		}
	}
	return cockroach.Result{Stdout: out.String()}
}

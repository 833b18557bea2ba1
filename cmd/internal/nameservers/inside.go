package nameservers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-multierror"
	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// podReacher lists and connects to the in-cluster DNS server pods.
type podReacher interface {
	ReadyNameServers(ctx context.Context, cluster string) ([]kube.NameServerPod, error)
	// DialNameServer opens a stream to the pod's DNS port.
	DialNameServer(ctx context.Context, cluster string, pod kube.NameServerPod) (net.Conn, error)
}

const (
	// insideTimeout limits one query to all in-cluster DNS servers, including the time to connect to the pods.
	insideTimeout = 5 * time.Second
	// podsTimeout is how long listing the pods may take before the cluster counts as unreachable.
	podsTimeout = 2 * time.Second
	// podsFresh avoids listing the pods for each lookup, which happens several times per second.
	podsFresh = time.Second
)

// inside queries each ready DNS server pod in each reachable cluster, through the API servers.
type inside struct {
	topology *regions.Topology
	clusters []string
	reach    podReacher
	now      func() time.Time
	sighted  map[string]*sighting // by cluster
}

type sighting struct {
	mu   sync.Mutex
	at   time.Time // zero if never listed or invalidated
	pods []kube.NameServerPod
	err  error
}

func (z Zone) inside(clusters []string) *inside {
	return newInside(z.Topology, clusters, reachable{z}, z.Now)
}

type reachable struct{ z Zone }

func (p reachable) ReadyNameServers(ctx context.Context, cluster string) ([]kube.NameServerPod, error) {
	scope := kube.Scope{Deployment: p.z.Topology.Metadata.Name, Namespace: p.z.namespace(cluster)}
	return p.z.Clusters[cluster].ReadyNameServers(ctx, scope)
}

func (p reachable) DialNameServer(ctx context.Context, cluster string, pod kube.NameServerPod) (net.Conn, error) {
	return p.z.Clusters[cluster].DialPod(ctx, p.z.namespace(cluster), pod, regions.NameServerPort)
}

var errSilent = errors.New("is unreachable")

func newInside(t *regions.Topology, clusters []string, reach podReacher, now func() time.Time) *inside {
	in := &inside{topology: t, clusters: clusters, reach: reach, now: now, sighted: map[string]*sighting{}}
	for _, cluster := range clusters {
		in.sighted[cluster] = &sighting{}
	}
	return in
}

// ask queries every ready pod. It fails if a reachable cluster has no ready pod, or if no cluster is reachable.
func (in *inside) ask(ctx context.Context, name string) ([]Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, insideTimeout)
	defer cancel()
	all := make([][]Answer, len(in.clusters))
	errs := make([]error, len(in.clusters))
	var group errgroup.Group
	for i, cluster := range in.clusters {
		group.Go(func() error {
			all[i], errs[i] = in.askCluster(ctx, cluster, name)
			return nil
		})
	}
	_ = group.Wait() // the errors are in errs
	var out []Answer
	var problems, silent *multierror.Error
	for i := range in.clusters {
		if errors.Is(errs[i], errSilent) {
			silent = multierror.Append(silent, errs[i])
		} else {
			problems = multierror.Append(problems, errs[i])
		}
		out = append(out, all[i]...)
	}
	switch {
	case problems.ErrorOrNil() != nil:
		return nil, inOneLine(problems)
	case len(out) == 0 && silent != nil:
		return nil, fmt.Errorf("cannot query the in-cluster DNS servers, because no cluster is reachable: %w", inOneLine(silent))
	}
	return out, nil
}

// inOneLine formats problems on one line, for a progress message.
func inOneLine(problems *multierror.Error) error {
	problems.ErrorFormat = dns.OneLine
	return problems
}

func (in *inside) askCluster(ctx context.Context, cluster, name string) ([]Answer, error) {
	return in.askEach(ctx, cluster, func(stream net.Conn, label string) (Answer, error) {
		answer, err := query.LookupAddressesOver(ctx, stream, name)
		if err != nil {
			return Answer{}, fmt.Errorf("%s: %w", label, err)
		}
		return authoritative(label, name, answer)
	})
}

// askEach runs a query against every ready pod of a cluster.
func (in *inside) askEach(ctx context.Context, cluster string, ask func(stream net.Conn, label string) (Answer, error)) ([]Answer, error) {
	pods, err := in.pods(ctx, cluster, podsFresh)
	if err != nil {
		return nil, err
	}
	out := make([]Answer, len(pods))
	var group errgroup.Group
	for i, pod := range pods {
		group.Go(func() error {
			return in.converse(ctx, cluster, pod, func(stream net.Conn) (err error) {
				out[i], err = ask(stream, in.label(cluster, pod))
				return err
			})
		})
	}
	if err := group.Wait(); err != nil {
		in.doubt(cluster)
		return nil, err
	}
	return out, nil
}

// answers checks that every ready pod of a cluster is authoritative for the DNS zone and has synced with all clusters. A pod returns
// SERVFAIL for the names of a cluster that it has never read.
func (in *inside) answers(ctx context.Context, cluster string) error {
	ctx, cancel := context.WithTimeout(ctx, insideTimeout)
	defer cancel()
	pods, err := in.pods(ctx, cluster, 0)
	if err != nil {
		return err
	}
	var problems *multierror.Error
	for _, pod := range pods {
		problems = multierror.Append(problems, in.converse(ctx, cluster, pod, func(stream net.Conn) error {
			return in.knows(ctx, cluster, pod, stream)
		}))
	}
	if problems.ErrorOrNil() == nil {
		return nil
	}
	return inOneLine(problems)
}

func (in *inside) knows(ctx context.Context, cluster string, pod kube.NameServerPod, stream net.Conn) error {
	zone := in.topology.Spec.DNS.Zone
	if err := query.SpeaksForOver(ctx, stream, zone); err != nil {
		return fmt.Errorf("%s: %w", in.label(cluster, pod), err)
	}
	for _, other := range in.clusters {
		answer, err := query.LookupAddressesOver(ctx, stream, dns.ClusterName(zone, other))
		if err != nil {
			return fmt.Errorf("%s: %w", in.label(cluster, pod), err)
		}
		if answer.Rcode == "SERVFAIL" {
			return fmt.Errorf("%s has not synced with cluster %s yet. If its credentials were just issued, wait up to two minutes for "+
				"the pod to load them. Otherwise, check that the pod can reach the API server of %s", in.label(cluster, pod), other, other)
		}
	}
	return nil
}

func (in *inside) converse(ctx context.Context, cluster string, pod kube.NameServerPod, talk func(net.Conn) error) error {
	stream, err := in.reach.DialNameServer(ctx, cluster, pod)
	if err != nil {
		return err // already names the cluster and the pod
	}
	return errors.Join(talk(stream), stream.Close())
}

func (in *inside) label(cluster string, pod kube.NameServerPod) string {
	return "DNS server " + cluster + "/" + pod.Name
}

// pods returns a cluster's ready pods from a list that is at most maxAge old. It fails if there are none.
func (in *inside) pods(ctx context.Context, cluster string, maxAge time.Duration) ([]kube.NameServerPod, error) {
	s := in.sighted[cluster]
	if s == nil {
		return nil, fmt.Errorf("cluster %s is not in the topology", cluster)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.at.IsZero() || in.now().Sub(s.at) >= maxAge {
		limited, cancel := context.WithTimeout(ctx, podsTimeout)
		defer cancel()
		s.pods, s.err = in.reach.ReadyNameServers(limited, cluster)
		s.at = in.now()
		if _, lost := errors.AsType[*kube.Unreachable](s.err); lost || s.err != nil && limited.Err() != nil && ctx.Err() == nil {
			s.err = fmt.Errorf("%s %w: %w", cluster, errSilent, kube.InSentence(s.err))
		}
		if ctx.Err() != nil {
			s.at = time.Time{} // cancelled, so do not cache the result
		}
	}
	if s.err == nil && len(s.pods) == 0 {
		return nil, fmt.Errorf("no DNS server pod is ready in %s", cluster)
	}
	return s.pods, s.err
}

func (in *inside) doubt(cluster string) {
	s := in.sighted[cluster]
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at = time.Time{}
}

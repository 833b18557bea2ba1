package kubelet

import (
	"cmp"
	"crypto/subtle"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// These annotations of a Service degrade the API server's connections to it, as a konnectivity agent can.
const (
	annLinkDelay = "sandbox.quorate.dev/link-delay" // such as 100ms, in each direction
	annLinkCuts  = "sandbox.quorate.dev/link-cuts"  // the probability that a connection is closed instead of forwarding what was read
)

// withServiceProxy adds an HTTP CONNECT proxy to next. The API servers call webhooks through it, because Service IPs are not routed. The
// proxy's user name is the cluster, and its password is token. It connects only to quorate's own servers.
func (sim *Simulator) withServiceProxy(next http.Handler, token string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect {
			next.ServeHTTP(w, r)
			return
		}
		cluster, password, _ := (&http.Request{Header: http.Header{"Authorization": r.Header["Proxy-Authorization"]}}).BasicAuth()
		session := sim.sessions[cluster]
		if session == nil || subtle.ConstantTimeCompare([]byte(password), []byte(token)) != 1 {
			http.Error(w, "the cluster or the sandbox admin token is invalid", http.StatusProxyAuthRequired)
			return
		}
		cancelled := r.Context().Done()
		address, err := session.resolveServiceBackend(r.Host)
		if err == nil {
			err = tunnelToServer(w, r, address, func() bool { return session.passLink(r.Host, cancelled) })
		}
		if err != nil {
			sim.log.Info("the API server cannot reach a Service", "cluster", cluster, "service", r.Host, "err", err)
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
}

// findService returns the Service of NAME.NAMESPACE.svc:PORT, or of the cluster IP that newer API servers send instead.
func (s *clusterSession) findService(target string) (*corev1.Service, error) {
	host, _, _ := strings.Cut(target, ":")
	s.mu.RLock()
	services := s.services
	s.mu.RUnlock()
	if services == nil {
		return nil, fmt.Errorf("the simulator is not connected to cluster %s", s.cluster.Name)
	}
	all, err := services.List(labels.Everything())
	for _, service := range all {
		if host == service.Name+"."+service.Namespace+".svc" || host == service.Spec.ClusterIP {
			return service, nil
		}
	}
	return nil, cmp.Or(err, fmt.Errorf("no Service has the address %s", host))
}

// resolveServiceBackend returns the loopback address of a random ready pod behind NAME.NAMESPACE.svc:PORT.
func (s *clusterSession) resolveServiceBackend(target string) (string, error) {
	_, port, _ := strings.Cut(target, ":")
	service, err := s.findService(target)
	if err != nil {
		return "", err
	}
	at := slices.IndexFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return strconv.Itoa(int(p.Port)) == port })
	if at < 0 || len(service.Spec.Selector) == 0 {
		return "", fmt.Errorf("the Service has no selector, or no port %s", port)
	}
	var addresses []string
	selector := labels.SelectorFromSet(service.Spec.Selector)
	for _, pod := range s.listPodsMatching(func(p *corev1.Pod) bool {
		return p.Namespace == service.Namespace && p.DeletionTimestamp == nil && selector.Matches(labels.Set(p.Labels))
	}) {
		if server := s.simulator.servers.serverForPod(pod.UID); server != nil && server.IsReady() {
			addresses = append(addresses, server.LocalAddressForPort(containerPortNumber(pod, service.Spec.Ports[at].TargetPort)))
		}
	}
	if addresses = slices.DeleteFunc(addresses, func(address string) bool { return address == "" }); len(addresses) == 0 {
		return "", fmt.Errorf("no ready pod listens behind port %s", port)
	}
	return addresses[rand.IntN(len(addresses))], nil
}

// passLink waits for the delay of the Service NAME.NAMESPACE.svc:PORT, and returns false to cut the connection.
func (s *clusterSession) passLink(target string, cancelled <-chan struct{}) bool {
	service, err := s.findService(target)
	if err != nil {
		return false
	}
	delay, _ := time.ParseDuration(service.Annotations[annLinkDelay]) // zero if it is not set
	cuts, _ := strconv.ParseFloat(service.Annotations[annLinkCuts], 64)
	select {
	case <-time.After(delay):
	case <-cancelled:
	}
	return rand.Float64() >= cuts
}

// linkReader fails as soon as pass returns false for a read.
type linkReader struct {
	io.Reader
	pass func() bool
}

func (l linkReader) Read(into []byte) (int, error) {
	n, err := l.Reader.Read(into)
	if n > 0 && !l.pass() {
		return 0, io.ErrClosedPipe
	}
	return n, err
}

// containerPortNumber returns 0 for an unknown port name.
func containerPortNumber(pod *corev1.Pod, target intstr.IntOrString) int32 {
	for _, container := range pod.Spec.Containers {
		for _, port := range container.Ports {
			if target.Type == intstr.String && port.Name == target.StrVal {
				return port.ContainerPort
			}
		}
	}
	return target.IntVal
}

// tunnelToServer copies data in both directions until either side closes. It returns an error only if it has not responded.
func tunnelToServer(w http.ResponseWriter, r *http.Request, address string, pass func() bool) error {
	server, err := new(net.Dialer).DialContext(r.Context(), "tcp", address)
	if err != nil {
		return err
	}
	defer func() { _ = server.Close() }()
	client, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n") // Errors show up as the end of the stream.
	go func() {
		_, _ = io.Copy(server, linkReader{buffered, pass})
		_ = server.Close()
	}()
	_, _ = io.Copy(client, linkReader{server, pass})
	return nil
}

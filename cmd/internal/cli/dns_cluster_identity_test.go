package cli

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"quorate.dev/quorate/dns/dnstest"
	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/regions"
)

// singlePodAPIServer fakes a cluster with one pod of deployment shop. Tests can make it unreachable or change its UID.
type singlePodAPIServer struct {
	emptyAPIServer
	podIP        string
	state        jsonObject                 // data of the state ConfigMap; nil if there is none
	updatedState atomic.Pointer[jsonObject] // replaces state when set
	unreachable  atomic.Bool
	uid          atomic.Value // string

	leaseRequests, wrongClusterRequests atomic.Int32 // all requests for the sync Lease, and those made while the UID was wrong
}

func (p *singlePodAPIServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if p.unreachable.Load() {
		panic(http.ErrAbortHandler)
	}
	respond := func(status int, body jsonObject) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
	}
	if strings.HasSuffix(r.URL.Path, "/leases/"+regions.DNSSyncLeaseName("shop")) {
		p.leaseRequests.Add(1)
		if p.uid.Load() == "uid-of-another" {
			p.wrongClusterRequests.Add(1)
		}
	}
	switch {
	case strings.HasSuffix(r.URL.Path, "/namespaces/kube-system"):
		respond(200, jsonObject{"kind": "Namespace", "apiVersion": "v1", "metadata": jsonObject{
			"name": "kube-system",
			"uid":  p.uid.Load(),
		}})
	case strings.HasSuffix(r.URL.Path, "/configmaps/quorate-shop") && p.state != nil:
		state := p.state
		if later := p.updatedState.Load(); later != nil {
			state = *later
		}
		respond(200, jsonObject{
			"kind": "ConfigMap", "apiVersion": "v1", "metadata": jsonObject{"name": "quorate-shop", "resourceVersion": "1"}, "data": state,
		})
	case !strings.HasSuffix(r.URL.Path, "/endpointslices"):
		p.emptyAPIServer.ServeHTTP(w, r)
	case r.URL.Query().Get("sendInitialEvents") != "":
		respond(422, jsonObject{"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Invalid", "code": 422})
	case r.URL.Query().Get("watch") != "":
		w.WriteHeader(http.StatusOK)
		_ = http.NewResponseController(w).Flush() // the watch never sends an event
		<-r.Context().Done()
	default:
		respond(200, jsonObject{
			"kind": "EndpointSliceList", "apiVersion": "discovery.k8s.io/v1", "metadata": jsonObject{"resourceVersion": "1"},
			"items": []jsonObject{{
				"metadata": jsonObject{
					"name": "shop-1", "resourceVersion": "1", "labels": jsonObject{"kubernetes.io/service-name": "shop"},
				}, "addressType": "IPv4",
				"endpoints": []jsonObject{{
					"addresses": []string{p.podIP}, "hostname": "shop-0",
					"targetRef": jsonObject{"kind": "Pod", "name": "shop-0", "uid": "uid-" + p.podIP},
				}},
			}},
		})
	}
}

const recordedPar2UID = "uid-of-par2"

// dnsProcessFixture is a running `dns serve` or `dns sync` process for two clusters. At startup, par2 is unreachable or has the wrong UID.
type dnsProcessFixture struct {
	*testing.T
	par1, par2 *singlePodAPIServer
	output     *dnstest.Log
	exitCode   chan int
}

func startWithUnreachableCluster(t *testing.T, args ...string) *dnsProcessFixture {
	t.Helper()
	return startDNSProcess(t, true, args...)
}

// startDNSProcess starts the process while par2 has the wrong UID and, optionally, is unreachable.
func startDNSProcess(t *testing.T, unreachable bool, args ...string) *dnsProcessFixture {
	t.Helper()
	state := jsonObject{
		"inventory.json": "[]", "clusters.json": `{"par1": "uid-of-par1", "par2": "` + recordedPar2UID + `"}`,
		"database.json": `{"slots": ["par1/shop-0"]}`,
	}
	par1 := &singlePodAPIServer{emptyAPIServer: emptyAPIServer{"par1", "paris", "v1.35.0"}, podIP: "10.1.0.4", state: state}
	par2 := &singlePodAPIServer{emptyAPIServer: emptyAPIServer{"par2", "paris", "v1.35.0"}, podIP: "10.2.0.4"}
	par1.uid.Store("uid-of-par1")
	par2.uid.Store("uid-of-another")
	par2.unreachable.Store(unreachable)
	kubeconfig := writeKubeconfig(t, map[string]string{"par1": startAPIServer(t, par1), "par2": startAPIServer(t, par2)})
	topology := strings.NewReplacer(
		"[{name: par1, replicas: 3}]", "[{name: par1, replicas: 1}, {name: par2, replicas: 2}]",
		"publish: [", `publish: [{rfc2136: {server: "127.0.0.1:1", keyName: quorate., keyEnv: KEY}}, `,
	).Replace(shopTopology)
	args = append(args, "-f", writeTempFile(t, "topology.yaml", topology), "--kubeconfig", kubeconfig)
	s := &dnsProcessFixture{t, par1, par2, &dnstest.Log{}, make(chan int, 1)}
	go func() {
		p := &process{in: strings.NewReader(""), out: s.output, err: s.output, env: func(name string) string {
			return map[string]string{"KEY": "c2VjcmV0IG9mIHRoaXMgdGVzdCBhbG9uZQ=="}[name]
		}, now: time.Now, random: rand.Reader}
		s.exitCode <- p.runCommandLine(t.Context(), args)
	}()
	return s
}

func (s *dnsProcessFixture) waitUntil(what string, condition func() bool) {
	s.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) || len(s.exitCode) > 0 {
			s.Fatalf("timed out waiting for %s; output:\n%s", what, s.output)
		}
	}
}

func (s *dnsProcessFixture) hasLoggedUIDMismatch() bool {
	return strings.Contains(s.output.String(), recordedPar2UID)
}

// The DNS server starts although one cluster has been replaced by an empty one. It watches that cluster once the state ConfigMap records
// the rebuild.
func TestDNSServeWatchesRebuiltCluster(t *testing.T) {
	t.Parallel()
	s := startDNSProcess(t, false, "dns", "serve", "--listen", "127.0.0.1:0")
	serving := regexp.MustCompile(`shop\.db\.example\.com\. at (\S+)`)
	s.waitUntil("the server to start", func() bool { return serving.MatchString(s.output.String()) })
	address := serving.FindStringSubmatch(s.output.String())[1]
	lookup := func(cluster string) string {
		answer, err := query.Client{}.LookupAddresses(t.Context(), address, "shop-0."+cluster+".shop.db.example.com.")
		return fmt.Sprintf("%s%v%v", answer.Rcode, answer.Addresses, err)
	}
	s.waitUntil("DNS records of the recorded cluster", func() bool { return lookup("par1") == "NOERROR[10.1.0.4]<nil>" })
	s.waitUntil("a warning about the different cluster", s.hasLoggedUIDMismatch)
	if got := lookup("par2"); got != "SERVFAIL[]<nil>" {
		t.Fatalf("a pod of another cluster is served: %s", got)
	}
	state := maps.Clone(s.par1.state)
	state["rebuilt.json"] = `{"par2": {"uid": "uid-of-another", "former": ["` + recordedPar2UID +
		`"], "by": "run", "at": "2026-03-01T12:00:00Z"}}`
	s.par1.updatedState.Store(&state)
	s.waitUntil("DNS records of the rebuilt cluster", func() bool { return lookup("par2") == "NOERROR[10.2.0.4]<nil>" })
}

// A cluster that was unreachable at startup is watched once it is reachable and has the recorded UID. With another UID, the server logs
// the mismatch and does not publish its pods.
func TestDNSServeVerifiesUIDOfRecoveredCluster(t *testing.T) {
	t.Parallel()
	s := startWithUnreachableCluster(t, "dns", "serve", "--listen", "127.0.0.1:0")
	address := ""
	lookup := func(cluster string) string {
		answer, err := query.Client{}.LookupAddresses(t.Context(), address, "shop-0."+cluster+".shop.db.example.com.")
		return fmt.Sprintf("%s%v%v", answer.Rcode, answer.Addresses, err)
	}
	serving := regexp.MustCompile(`shop\.db\.example\.com\. at (\S+)`)
	s.waitUntil("the server to start", func() bool { return serving.MatchString(s.output.String()) })
	address = serving.FindStringSubmatch(s.output.String())[1]
	s.waitUntil("DNS records of the reachable cluster", func() bool { return lookup("par1") == "NOERROR[10.1.0.4]<nil>" })
	s.par2.unreachable.Store(false)
	s.waitUntil("a warning about the wrong cluster", func() bool {
		if got := lookup("par2"); got != "SERVFAIL[]<nil>" {
			t.Fatalf("a pod of another cluster is served: %s", got)
		}
		return s.hasLoggedUIDMismatch()
	})
	s.par2.uid.Store(recordedPar2UID)
	s.waitUntil("DNS records of the correct cluster", func() bool { return lookup("par2") == "NOERROR[10.2.0.4]<nil>" })
}

// While the Lease cluster is unreachable, sync writes without the Lease. It uses the Lease once the cluster is reachable and has the
// recorded UID, and never creates one in another cluster.
func TestDNSSyncVerifiesUIDOfLeaseCluster(t *testing.T) {
	t.Parallel()
	s := startWithUnreachableCluster(t, "dns", "sync", "--lease-cluster", "par2")
	logged := func(turn sync.ElectionEvent) func() bool {
		return func() bool {
			return strings.Contains(s.output.String(), describeElectionEvent(turn, "par2", "", "", ""))
		}
	}
	s.waitUntil("a warning about writing without the Lease", logged(sync.EventLeaseClusterUnreachable))
	s.par2.unreachable.Store(false)
	s.waitUntil("a warning about the wrong cluster", s.hasLoggedUIDMismatch)
	s.par2.uid.Store(recordedPar2UID)
	s.waitUntil("a Lease in the correct cluster", func() bool { return s.par2.leaseRequests.Load() > 0 })
	s.waitUntil("a message that the Lease is in use again", logged(sync.EventLeaseClusterRecovered))
	if n := s.par2.wrongClusterRequests.Load(); n > 0 {
		t.Errorf("another cluster received %d Lease requests", n)
	}
}

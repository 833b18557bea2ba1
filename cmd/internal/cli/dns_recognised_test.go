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

// podAPI fakes a cluster with one pod of deployment shop. Tests can make it unreachable or change its UID.
type podAPI struct {
	emptyAPI
	address string
	record  object                 // data of the state ConfigMap; nil if there is none
	later   atomic.Pointer[object] // replaces state when set
	silent  atomic.Bool
	uid     atomic.Value // string

	leases, astray atomic.Int32 // all requests for the sync Lease, and those made while the UID was wrong
}

func (p *podAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if p.silent.Load() {
		panic(http.ErrAbortHandler)
	}
	answer := func(status int, body object) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
	}
	if strings.HasSuffix(r.URL.Path, "/leases/"+regions.WriterName("shop")) {
		p.leases.Add(1)
		if p.uid.Load() == "uid-of-another" {
			p.astray.Add(1)
		}
	}
	switch {
	case strings.HasSuffix(r.URL.Path, "/namespaces/kube-system"):
		answer(200, object{"kind": "Namespace", "apiVersion": "v1", "metadata": object{"name": "kube-system", "uid": p.uid.Load()}})
	case strings.HasSuffix(r.URL.Path, "/configmaps/quorate-shop") && p.record != nil:
		record := p.record
		if later := p.later.Load(); later != nil {
			record = *later
		}
		answer(200, object{
			"kind": "ConfigMap", "apiVersion": "v1", "metadata": object{"name": "quorate-shop", "resourceVersion": "1"}, "data": record,
		})
	case !strings.HasSuffix(r.URL.Path, "/endpointslices"):
		p.emptyAPI.ServeHTTP(w, r)
	case r.URL.Query().Get("sendInitialEvents") != "":
		answer(422, object{"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Invalid", "code": 422})
	case r.URL.Query().Get("watch") != "":
		w.WriteHeader(http.StatusOK)
		_ = http.NewResponseController(w).Flush() // the watch never sends an event
		<-r.Context().Done()
	default:
		answer(200, object{
			"kind": "EndpointSliceList", "apiVersion": "discovery.k8s.io/v1", "metadata": object{"resourceVersion": "1"},
			"items": []object{{
				"metadata": object{
					"name": "shop-1", "resourceVersion": "1", "labels": object{"kubernetes.io/service-name": "shop"},
				}, "addressType": "IPv4",
				"endpoints": []object{{
					"addresses": []string{p.address}, "hostname": "shop-0",
					"targetRef": object{"kind": "Pod", "name": "shop-0", "uid": "uid-" + p.address},
				}},
			}},
		})
	}
}

const rightShop = "uid-of-par2"

// shops is a running `dns serve` or `dns sync` process for two clusters. At startup, par2 is unreachable or has the wrong UID.
type shops struct {
	*testing.T
	par1, par2 *podAPI
	said       *dnstest.Log
	code       chan int
}

func standing(t *testing.T, args ...string) *shops {
	t.Helper()
	return standingWhile(t, true, args...)
}

// standingWhile starts the process while par2 has the wrong UID and, optionally, is unreachable.
func standingWhile(t *testing.T, silent bool, args ...string) *shops {
	t.Helper()
	record := object{
		"inventory.json": "[]", "clusters.json": `{"par1": "uid-of-par1", "par2": "` + rightShop + `"}`,
		"database.json": `{"slots": ["par1/shop-0"]}`,
	}
	par1 := &podAPI{emptyAPI: emptyAPI{"par1", "paris", "v1.35.0"}, address: "10.1.0.4", record: record}
	par2 := &podAPI{emptyAPI: emptyAPI{"par2", "paris", "v1.35.0"}, address: "10.2.0.4"}
	par1.uid.Store("uid-of-par1")
	par2.uid.Store("uid-of-another")
	par2.silent.Store(silent)
	kubeconfig := kubeconfigOf(t, map[string]string{"par1": serverOf(t, par1), "par2": serverOf(t, par2)})
	topology := strings.NewReplacer(
		"[{name: par1, replicas: 3}]", "[{name: par1, replicas: 1}, {name: par2, replicas: 2}]",
		"publish: [", `publish: [{rfc2136: {server: "127.0.0.1:1", keyName: quorate., keyEnv: KEY}}, `,
	).Replace(shopTopology)
	args = append(args, "-f", fileOf(t, "topology.yaml", topology), "--kubeconfig", kubeconfig)
	s := &shops{t, par1, par2, &dnstest.Log{}, make(chan int, 1)}
	go func() {
		p := &process{in: strings.NewReader(""), out: s.said, err: s.said, env: func(name string) string {
			return map[string]string{"KEY": "c2VjcmV0IG9mIHRoaXMgdGVzdCBhbG9uZQ=="}[name]
		}, now: time.Now, random: rand.Reader}
		s.code <- p.run(t.Context(), args)
	}()
	return s
}

func (s *shops) eventually(what string, so func() bool) {
	s.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !so(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) || len(s.code) > 0 {
			s.Fatalf("timed out waiting for %s; output:\n%s", what, s.said)
		}
	}
}

func (s *shops) tellsOfTheWrongOne() bool {
	return strings.Contains(s.said.String(), rightShop)
}

// The DNS server starts although one cluster has been replaced by an empty one. It watches that cluster once the state ConfigMap records
// the rebuild.
func TestServeFollowsARebuiltCluster(t *testing.T) {
	t.Parallel()
	s := standingWhile(t, false, "dns", "serve", "--listen", "127.0.0.1:0")
	serving := regexp.MustCompile(`shop\.db\.example\.com\. at (\S+)`)
	s.eventually("the server to start", func() bool { return serving.MatchString(s.said.String()) })
	address := serving.FindStringSubmatch(s.said.String())[1]
	told := func(cluster string) string {
		answer, err := query.Client{}.LookupAddresses(t.Context(), address, "shop-0."+cluster+".shop.db.example.com.")
		return fmt.Sprintf("%s%v%v", answer.Rcode, answer.Addresses, err)
	}
	s.eventually("DNS records of the recorded cluster", func() bool { return told("par1") == "NOERROR[10.1.0.4]<nil>" })
	s.eventually("a warning about the different cluster", s.tellsOfTheWrongOne)
	if got := told("par2"); got != "SERVFAIL[]<nil>" {
		t.Fatalf("a pod of another cluster is served: %s", got)
	}
	record := maps.Clone(s.par1.record)
	record["rebuilt.json"] = `{"par2": {"uid": "uid-of-another", "former": ["` + rightShop +
		`"], "by": "run", "at": "2026-03-01T12:00:00Z"}}`
	s.par1.later.Store(&record)
	s.eventually("DNS records of the rebuilt cluster", func() bool { return told("par2") == "NOERROR[10.2.0.4]<nil>" })
}

// A cluster that was unreachable at startup is watched once it is reachable and has the recorded UID. With another UID, the server logs
// the mismatch and does not publish its pods.
func TestServeRecognisesWhoComesBack(t *testing.T) {
	t.Parallel()
	s := standing(t, "dns", "serve", "--listen", "127.0.0.1:0")
	address := ""
	told := func(cluster string) string {
		answer, err := query.Client{}.LookupAddresses(t.Context(), address, "shop-0."+cluster+".shop.db.example.com.")
		return fmt.Sprintf("%s%v%v", answer.Rcode, answer.Addresses, err)
	}
	serving := regexp.MustCompile(`shop\.db\.example\.com\. at (\S+)`)
	s.eventually("the server to start", func() bool { return serving.MatchString(s.said.String()) })
	address = serving.FindStringSubmatch(s.said.String())[1]
	s.eventually("DNS records of the reachable cluster", func() bool { return told("par1") == "NOERROR[10.1.0.4]<nil>" })
	s.par2.silent.Store(false)
	s.eventually("a warning about the wrong cluster", func() bool {
		if got := told("par2"); got != "SERVFAIL[]<nil>" {
			t.Fatalf("a pod of another cluster is served: %s", got)
		}
		return s.tellsOfTheWrongOne()
	})
	s.par2.uid.Store(rightShop)
	s.eventually("DNS records of the correct cluster", func() bool { return told("par2") == "NOERROR[10.2.0.4]<nil>" })
}

// While the Lease cluster is unreachable, sync writes without the Lease. It uses the Lease once the cluster is reachable and has the
// recorded UID, and never creates one in another cluster.
func TestSyncRecognisesItsHome(t *testing.T) {
	t.Parallel()
	s := standing(t, "dns", "sync", "--home", "par2")
	says := func(turn sync.Turn) func() bool {
		return func() bool { return strings.Contains(s.said.String(), turnText(turn, "par2", "", "", "")) }
	}
	s.eventually("a warning about writing without the Lease", says(sync.HomeLost))
	s.par2.silent.Store(false)
	s.eventually("a warning about the wrong cluster", s.tellsOfTheWrongOne)
	s.par2.uid.Store(rightShop)
	s.eventually("a Lease in the correct cluster", func() bool { return s.par2.leases.Load() > 0 })
	s.eventually("a message that the Lease is in use again", says(sync.HomeBack))
	if n := s.par2.astray.Load(); n > 0 {
		t.Errorf("another cluster received %d Lease requests", n)
	}
}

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

// podAPI is the API server of a cluster with one pod of deployment shop. It can go silent, and can turn out to be that of
// another cluster.
type podAPI struct {
	emptyAPI
	address string
	record  object                 // the data of the deployment's record; nil: there is no record
	later   atomic.Pointer[object] // that data, once it has changed
	silent  atomic.Bool
	uid     atomic.Value // string

	leases, astray atomic.Int32 // requests for the writer's Lease, and those while it was another cluster
}

func (p *podAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if p.silent.Load() {
		panic(http.ErrAbortHandler)
	}
	answer := func(status int, body object) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body) // a client that went away needs no answer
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
		_ = http.NewResponseController(w).Flush() // nothing ever changes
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

// rightShop is the recorded UID of cluster par2.
const rightShop = "uid-of-par2"

// shops is a deployment of two clusters with a permanent process, which was started while par2 was silent or its context led to
// another cluster.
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

// standingWhile starts the process while par2 is silent, or while another cluster answers in its place.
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

// eventually waits until a condition is true.
func (s *shops) eventually(what string, so func() bool) {
	s.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !so(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) || len(s.code) > 0 {
			s.Fatalf("timed out waiting for %s; output:\n%s", what, s.said)
		}
	}
}

// tellsOfTheWrongOne reports whether the process has said that the context of par2 leads to another cluster.
func (s *shops) tellsOfTheWrongOne() bool {
	return strings.Contains(s.said.String(), rightShop)
}

// TestServeFollowsARebuiltCluster: a name server starts although another, empty cluster answers in place of one of its
// clusters. It watches that cluster as soon as somebody has recorded that it was rebuilt.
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

// TestServeRecognisesWhoComesBack: a cluster that was silent when a name server started is watched once it answers and is the
// recorded one. If a wrong context leads to another cluster, the name server says so, and does not publish its pods.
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

// TestSyncRecognisesItsHome: a writer whose home cluster is silent writes without the Lease. It uses the Lease once that
// cluster answers and is the recorded one. A wrong context may lead to the cluster of somebody else, where it must not create a
// Lease.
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

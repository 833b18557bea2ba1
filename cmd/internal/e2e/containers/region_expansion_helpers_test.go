//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// installVariant is one way of installing etcd without quorate: a file in testdata/adopt, its StatefulSet and its client Service.
type installVariant struct {
	manifests, statefulSet, service string
	editManifests                   func(s *expansionScenario, manifests string) string // nil: apply them unchanged
}

var upstreamEtcdVariant = installVariant{manifests: "etcd.yaml", statefulSet: "etcd", service: "etcd-client"}

// expansionScenario is a single-cluster etcd that the test adopts and expands. Commands use spread.yaml.
type expansionScenario struct {
	*etcdDeployment
	installVariant
	workloadClusters map[*workloadClient]string
	// These fields are set only with TLS.
	etcdctlTLSFlags  []string
	writeClientCerts func(dir string)
}

// installInOneCluster applies the manifests in eu1 and writes some data. It adapts them to a single node and shortens the probe delays.
func installInOneCluster(t *testing.T, namespace string, f installVariant, replicas []int) *expansionScenario {
	t.Helper()
	s := &expansionScenario{
		etcdDeployment: newEtcdDeployment(t, namespace), installVariant: f,
		workloadClusters: map[*workloadClient]string{},
	}
	assert.NilError(t, os.Remove(s.etcdDeployment.topologyPath()))
	s.topologyFile = "spread.yaml"
	for i, n := range replicas {
		s.settings.Clusters[i].Replicas = n
	}
	text, err := os.ReadFile(filepath.Join("..", "testdata", "adopt", f.manifests))
	assert.NilError(t, err)
	s.kubectl("eu1", "create", "namespace", namespace)
	if f.editManifests != nil {
		text = []byte(f.editManifests(s, string(text)))
	}
	file := filepath.Join(t.TempDir(), f.manifests)
	assert.NilError(t, os.WriteFile(file, []byte(strings.NewReplacer(
		"kubernetes.io/hostname", "example.com/rack",
		"initialDelaySeconds: 10", "initialDelaySeconds: 0", "periodSeconds: 5", "periodSeconds: 1",
	).Replace(string(text))), 0o600))
	s.kubectl("eu1", "apply", "-f", file)
	s.kubectl("eu1", "rollout", "status", "statefulset/"+f.statefulSet, "--timeout", waitTimeout.String())
	eventually(t, "all three are healthy", func() string {
		r := s.sandbox.kubectl(t, "eu1", s.etcdctlExecArgs("endpoint", "health", "--cluster")...)
		if output := r.Stdout + r.Stderr; strings.Count(output, " is healthy") != 3 {
			return "output: " + output
		}
		return ""
	})
	s.mustRunEtcdctl("eu1", "put", "before", fillerValue(0))
	return s
}

func (s *expansionScenario) dnsZone() string { return s.settings.Name + ".db.example.com" }

func (s *expansionScenario) kubectl(cluster string, args ...string) string {
	s.t.Helper()
	r := s.sandbox.kubectl(s.t, cluster, append([]string{"-n", s.settings.Name}, args...)...)
	assert.Equal(s.t, r.Code, 0, "kubectl %.200v in %s: %s", args, cluster, r.Stderr)
	return r.Stdout
}

func (s *expansionScenario) etcdctlExecArgs(args ...string) []string {
	return slices.Concat([]string{"exec", "-n", s.settings.Name, s.statefulSet + "-0", "--", "/usr/local/bin/etcdctl"},
		s.etcdctlTLSFlags, args)
}

// mustRunEtcdctl runs etcdctl in the first member of a cluster.
func (s *expansionScenario) mustRunEtcdctl(cluster string, args ...string) string {
	s.t.Helper()
	return s.kubectl(cluster, s.etcdctlExecArgs(args...)...)
}

// clusterIDAndPeerURLs returns etcd's cluster ID and the peer URLs by member ID. It checks that all members are voters.
func (s *expansionScenario) clusterIDAndPeerURLs(cluster string) (string, map[string]string) {
	s.t.Helper()
	var list struct {
		Header struct {
			ID json.Number `json:"cluster_id"`
		}
		Members []struct {
			ID        json.Number
			PeerURLs  []string
			IsLearner bool
		}
	}
	assert.NilError(s.t, json.Unmarshal([]byte(s.mustRunEtcdctl(cluster, "member", "list", "--write-out", "json")), &list))
	members := map[string]string{}
	for _, m := range list.Members {
		members[m.ID.String()] = strings.Join(m.PeerURLs, ",")
		assert.Check(s.t, !m.IsLearner, "%v is not a voter", m.PeerURLs)
	}
	assert.Assert(s.t, list.Header.ID != "")
	return list.Header.ID.String(), members
}

// containerStates returns each replica's container ID and restart count, by cluster/pod.
func (s *expansionScenario) containerStates() map[string]string {
	s.t.Helper()
	out := map[string]string{}
	for _, cluster := range clusterNames {
		pods, err := s.sandbox.clients[cluster].CoreV1().Pods(s.settings.Name).List(s.t.Context(), metav1.ListOptions{})
		assert.NilError(s.t, err)
		for _, pod := range pods.Items {
			for _, c := range pod.Status.ContainerStatuses {
				if strings.HasPrefix(pod.Name, s.statefulSet+"-") {
					out[cluster+"/"+pod.Name] = fmt.Sprint(c.ContainerID, " ", c.RestartCount)
				}
			}
		}
	}
	return out
}

// runAndLog runs quorate and logs its output, whatever the exit code.
func (s *expansionScenario) runAndLog(args ...string) subprocess.Result {
	s.t.Helper()
	began := time.Now()
	r := subprocess.Run(s.t, s.quorateCommand(args...))
	s.t.Logf("quorate %s exited with %d after %s:\n%s%s", args[0], r.Code, time.Since(began).Round(time.Second), r.Stdout, r.Stderr)
	return r
}

// externalDNSServerAddress returns the address outside the clusters at which the DNS zone is served.
func (s *expansionScenario) externalDNSServerAddress() string {
	s.t.Helper()
	s.sandbox.mustRunSandboxCLI(s.t, "run", "--at", "client", "--", "true") // creates the external host
	var status struct {
		Outside []struct{ Name, Address string }
	}
	assert.NilError(s.t, json.Unmarshal([]byte(s.sandbox.mustRunSandboxCLI(s.t, "status", "--output", "json")), &status))
	at := slices.IndexFunc(status.Outside, func(p struct{ Name, Address string }) bool { return p.Name == "client" })
	return status.Outside[at].Address + ":53"
}

// allowRemovalFlag lets a plan scale down the original cluster: `adopt` enables scale-in protection.
const allowRemovalFlag = "--allow-removal=eu1"

func (s *expansionScenario) adoptAndStartDNSServer() {
	s.t.Helper()
	address := s.externalDNSServerAddress()
	args := []string{
		"adopt", "--kubeconfig", s.sandbox.kubeconfig, "--namespace", s.settings.Name, "--dns-zone", s.dnsZone(), "--dns-authority",
		address,
		"--name", s.settings.Name, "--output-dir", s.dir, "--probe-image", "quorate.test/quorate:test", "--auto-approve",
	}
	for i, c := range s.settings.Clusters {
		args = append(args, []string{"--cluster", "--into"}[min(i, 1)], fmt.Sprintf("%s=%[1]s@%s", c.Name, c.Region),
			"--replicas", fmt.Sprintf("%s=%d", c.Name, c.Replicas))
	}
	adopt := exec.CommandContext(s.t.Context(), binaryPaths.quorate, args...)
	adopt.Env = append(os.Environ(), "XDG_STATE_HOME="+s.stateDir)
	r := subprocess.Run(s.t, adopt)
	s.t.Logf("quorate adopt:\n%s%s", r.Stdout, r.Stderr)
	assert.Equal(s.t, r.Code, 0)
	s.setFastRollout(s.topologyPath(), "5m")
	server := s.sandbox.startOnExternalHost(s.t, "client", append([]string{binaryPaths.quorate}, s.quorateArgs("dns", "serve",
		"--listen", address)...)...)
	s.t.Cleanup(func() { _ = server.Signal(syscall.SIGTERM); server.Wait() })
	server.WaitForOutput(s.t, "", s.dnsZone()+". at ")
}

// setFastRollout sets short soak periods and the given step timeout in a topology file.
func (s *expansionScenario) setFastRollout(file, timeout string) {
	s.t.Helper()
	text, err := os.ReadFile(file)
	assert.NilError(s.t, err)
	var topology map[string]any
	assert.NilError(s.t, yaml.Unmarshal(text, &topology))
	spec, _ := topology["spec"].(map[string]any)
	spec["rollout"] = map[string]any{
		"canary": map[string]any{"replicas": 1, "soak": "1s"}, "soak": "1s", "gateInterval": "1s", "timeout": timeout,
	}
	text, err = yaml.Marshal(topology)
	assert.NilError(s.t, err)
	assert.NilError(s.t, os.WriteFile(file, text, 0o600))
}

// addStubDomains makes every cluster's DNS service forward the DNS zone until the test finishes.
func (s *expansionScenario) addStubDomains() {
	s.t.Helper()
	s.mustRunAndLog("dns", "stub", "--apply", "--auto-approve")
	s.t.Cleanup(func() {
		remove := exec.Command(binaryPaths.quorate, s.quorateArgs("dns", "stub", "--remove", "--apply", "--auto-approve")...)
		_, err := subprocess.Output(remove)
		assert.Check(s.t, err)
	})
}

// applyAndKillAfterPeerURLUpdates runs `quorate apply` through a proxy for eu1. After n members have new peer URLs, it kills the run at
// the request that would restart a replica, and drops that request.
func (s *expansionScenario) applyAndKillAfterPeerURLUpdates(n int) {
	s.t.Helper()
	config, err := clientcmd.LoadFromFile(s.sandbox.kubeconfig)
	assert.NilError(s.t, err)
	forward := newAPIServerProxy(s.t, config, "eu1")
	var mu sync.Mutex
	updates := map[string]bool{} // by URL, because a command is retried if an environment variable shadows one of its flags
	var run *subprocess.Process
	started := make(chan struct{})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		if argv := r.URL.Query()["command"]; slices.Contains(argv, "update") {
			updates[argv[len(argv)-1]] = true
		}
		due := len(updates) >= n
		mu.Unlock()
		writes := r.Method == http.MethodDelete || r.Method != http.MethodGet && strings.Contains(r.URL.Path, "/statefulsets/")
		if !writes || !due {
			forward.ServeHTTP(w, r)
			return
		}
		<-started
		_ = run.Signal(syscall.SIGKILL) // it may have exited already
		run.Wait()
	}))
	defer proxy.Close()
	config.Clusters[config.Contexts["eu1"].Cluster] = &api.Cluster{Server: proxy.URL}
	file := filepath.Join(s.t.TempDir(), "kubeconfig")
	assert.NilError(s.t, clientcmd.WriteToFile(*config, file))
	cmd := s.quorateCommand("apply", "--auto-approve", allowRemovalFlag)
	cmd.Args = append(cmd.Args, "--kubeconfig", file)
	run = subprocess.Start(s.t, cmd)
	close(started)
	code := run.Wait()
	s.t.Logf("quorate apply, until it was killed:\n%s", run.Output())
	assert.Equal(s.t, code, -1)
}

// newAPIServerProxy forwards requests to the API server of a context, with that context's credentials.
func newAPIServerProxy(t *testing.T, config *api.Config, context string) http.Handler {
	t.Helper()
	direct, err := clientcmd.NewNonInteractiveClientConfig(*config, context, nil, nil).ClientConfig()
	assert.NilError(t, err)
	direct.NextProtos = []string{"http/1.1"} // exec needs a connection upgrade
	target, err := url.Parse(direct.Host)
	assert.NilError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport, err = rest.TransportFor(direct)
	assert.NilError(t, err)
	return proxy
}

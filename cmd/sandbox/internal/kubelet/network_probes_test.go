package kubelet

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// newProbePodInput returns a `quorate preflight` probe pod that listens on port 26257.
func newProbePodInput(cluster string) podSyncInput {
	job := metav1.OwnerReference{Kind: "Job", Name: "look", Controller: new(true)}
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: "look", Namespace: "bank", UID: types.UID(cluster), OwnerReferences: []metav1.OwnerReference{job},
		},
		Spec: corev1.PodSpec{NodeName: "node", Containers: []corev1.Container{{
			Name: "probe", Image: "quorate:v1",
			Command: []string{"/usr/local/bin/quorate"}, Args: []string{"probe", "listen", "--port=26257"},
		}}},
	}
	return podSyncInput{cluster: cluster, pod: pod, hostIP: "10.192.0.1"}
}

// newSimulatorWithRunningPods returns a Simulator with one pod per cluster, each running for a minute.
func newSimulatorWithRunningPods(t *testing.T, pods ...podSyncInput) *Simulator {
	t.Helper()
	sim, clock := newTestSimulator(t, t.TempDir())
	sim.sessions = map[string]*clusterSession{}
	for _, input := range pods {
		mustDecideAndApplyStatus(t, sim, input)
	}
	clock.advance(time.Minute)
	for _, input := range pods {
		mustDecideAndApplyStatus(t, sim, input)
		indexer := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{})
		if err := indexer.Add(input.pod); err != nil {
			t.Fatal(err)
		}
		s := newClusterSession(sim, state.Cluster{Name: input.cluster, ServiceCIDR: "10.128.0.0/16"})
		s.setListers(objectListers{pods: corelisters.NewPodLister(indexer)})
		sim.sessions[input.cluster] = s
	}
	return sim
}

// A probe pod keeps running although a Job owns it, and reaches listening pods in other clusters.
func TestPreflightProbeReachesListeningPod(t *testing.T) {
	usPod, euPod := newProbePodInput("use1"), newProbePodInput("euw1")
	sim := newSimulatorWithRunningPods(t, usPod, euPod)
	if euPod.pod.Status.Phase != corev1.PodRunning || !isPodReady(euPod.pod) {
		t.Fatalf("the pod is %s, ready %t", euPod.pod.Status.Phase, isPodReady(euPod.pod))
	}
	address := euPod.pod.Status.PodIP
	result := podExecutor{simulator: sim, session: sim.sessions["use1"], pod: usPod.pod, container: "probe"}.runCommand(t.Context(),
		[]string{
			"/usr/local/bin/quorate", "probe", "reach", "tcp=" + address + ":26257", "tcp=" + address + ":80", "tcp=10.1.1.1:80",
			"name=kubernetes.default.svc", "name=nobody.example.com",
		})
	want := fmt.Sprintf("tcp\t%[1]s:26257\tok\t100\ntcp\t%[1]s:80\tfailed\tconnection refused\n"+
		"tcp\t10.1.1.1:80\tfailed\tno route to host\n"+
		"name\tkubernetes.default.svc\tok\t0\nname\tnobody.example.com\tfailed\tlookup nobody.example.com: no such host\n", address)
	if result.ExitCode != 0 || result.Stdout != want {
		t.Errorf("exit %d:\n%s%s\nwant\n%s", result.ExitCode, result.Stdout, result.Stderr, want)
	}
}

// The response is forwarded even after the client has closed its write side.
func TestProxyToDNSServerHandlesHalfClose(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	go func() {
		connection, err := listener.Accept()
		if err != nil {
			return
		}
		request, _ := io.ReadAll(connection)
		_, _ = io.WriteString(connection, strings.ToUpper(string(request)))
		_ = connection.Close()
	}()
	near, far := net.Pipe()
	done := make(chan error, 1)
	go func() {
		done <- proxyToDNSServer(t.Context(), listener.Addr().String(), halfClosedStream{strings.NewReader("who?"), far})
	}()
	response := make([]byte, 4)
	if _, err := io.ReadFull(near, response); err != nil || string(response) != "WHO?" {
		t.Errorf("answered %q, %v", response, err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// halfClosedStream returns EOF once Reader is exhausted, but remains writable.
type halfClosedStream struct {
	io.Reader
	io.WriteCloser
}

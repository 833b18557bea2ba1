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

// probePod returns a `quorate preflight` probe pod that listens on port 26257.
func probePod(cluster string) podView {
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
	return podView{cluster: cluster, pod: pod, hostIP: "10.192.0.1"}
}

// watching returns a Simulator with one pod per cluster, each running for a minute.
func watching(t *testing.T, pods ...podView) *Player {
	t.Helper()
	p, clock := testPlayer(t, t.TempDir())
	p.sessions = map[string]*session{}
	for _, view := range pods {
		decide(t, p, view)
	}
	clock.add(time.Minute)
	for _, view := range pods {
		decide(t, p, view)
		indexer := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{})
		if err := indexer.Add(view.pod); err != nil {
			t.Fatal(err)
		}
		s := newSession(p, state.Cluster{Name: view.cluster, ServiceCIDR: "10.128.0.0/16"})
		s.watched(objects{pods: corelisters.NewPodLister(indexer)})
		p.sessions[view.cluster] = s
	}
	return p
}

// A probe pod keeps running although a Job owns it, and reaches listening pods in other clusters.
func TestAProbeReachesWhatListens(t *testing.T) {
	here, there := probePod("use1"), probePod("euw1")
	p := watching(t, here, there)
	if there.pod.Status.Phase != corev1.PodRunning || !ready(there.pod) {
		t.Fatalf("the pod is %s, ready %t", there.pod.Status.Phase, ready(there.pod))
	}
	address := there.pod.Status.PodIP
	result := execution{player: p, session: p.sessions["use1"], pod: here.pod, container: "probe"}.run(t.Context(), []string{
		"/usr/local/bin/quorate", "probe", "reach", "tcp=" + address + ":26257", "tcp=" + address + ":80", "tcp=10.1.1.1:80",
		"name=kubernetes.default.svc", "name=nobody.example.com",
	})
	want := fmt.Sprintf("tcp\t%[1]s:26257\tok\t100\ntcp\t%[1]s:80\tfailed\tconnection refused\n"+
		"tcp\t10.1.1.1:80\tfailed\tno route to host\n"+
		"name\tkubernetes.default.svc\tok\t0\nname\tnobody.example.com\tfailed\tlookup nobody.example.com: no such host\n", address)
	if result.Code != 0 || result.Stdout != want {
		t.Errorf("exit %d:\n%s%s\nwant\n%s", result.Code, result.Stdout, result.Stderr, want)
	}
}

// The response is forwarded even after the client has closed its write side.
func TestAConversationWithANameServer(t *testing.T) {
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
		question, _ := io.ReadAll(connection)
		_, _ = io.WriteString(connection, strings.ToUpper(string(question)))
		_ = connection.Close()
	}()
	near, far := net.Pipe()
	done := make(chan error, 1)
	go func() {
		done <- converse(t.Context(), listener.Addr().String(), halfClosed{strings.NewReader("who?"), far})
	}()
	answer := make([]byte, 4)
	if _, err := io.ReadFull(near, answer); err != nil || string(answer) != "WHO?" {
		t.Errorf("answered %q, %v", answer, err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// halfClosed returns EOF once Reader is exhausted, but remains writable.
type halfClosed struct {
	io.Reader
	io.WriteCloser
}

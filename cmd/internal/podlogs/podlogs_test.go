package podlogs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
)

// fakeCluster has one pod. All its lines are from the same second, so sinceTime selects all of them, and each stream ends at once.
type fakeCluster struct {
	sync.Mutex
	pod             corev1.Pod
	events          []corev1.Event
	log, previous   []string // each starts with the tenth of the second
	down, forbidden bool
}

func newFakeCluster(t *testing.T, status string, log ...string) *fakeCluster {
	t.Helper()
	c := &fakeCluster{log: log}
	assert.NilError(t, yaml.UnmarshalStrict([]byte("{metadata: {name: db-0, uid: u}, spec: {nodeName: node, containers: [{name: "+
		"db}]}, status: "+
		status+"}"), &c.pod))
	return c
}

const running = `{conditions: [{type: Ready, status: "True"}], containerStatuses: [{name: db, ready: true, state: {running: {}}}]}`

func (c *fakeCluster) RoundTrip(r *http.Request) (_ *http.Response, err error) {
	c.Lock()
	defer c.Unlock()
	w, lines := httptest.NewRecorder(), c.log
	w.Header().Set("Content-Type", "application/json")
	if r.URL.Query().Has("previous") {
		lines = c.previous
	}
	if n, err := strconv.Atoi(r.URL.Query().Get("tailLines")); err == nil {
		lines = lines[max(0, len(lines)-n):]
	}
	switch resource := path.Base(r.URL.Path); {
	case c.down:
		return nil, errors.New("no route to host")
	case resource == "pods":
		err = json.NewEncoder(w).Encode(corev1.PodList{Items: []corev1.Pod{c.pod}})
	case c.forbidden:
		w.WriteHeader(http.StatusForbidden)
	case resource == "events":
		err = json.NewEncoder(w).Encode(corev1.EventList{Items: c.events})
	default:
		for _, line := range lines {
			fmt.Fprintf(w, "2030-01-01T00:00:00.%sZ %s\n", line[:1], line)
		}
	}
	return w.Result(), err
}

func sourcesOf(clusters ...*fakeCluster) []Source {
	return lists.Map(clusters, func(c *fakeCluster) Source {
		return Source{
			Cluster: "a", Namespace: "db", Pools: []string{"db"},
			Client: kubernetes.NewForConfigOrDie(&rest.Config{Transport: c, QPS: -1}),
		}
	})
}

func newReader(lines *[]string, clusters ...*fakeCluster) *Reader {
	return &Reader{
		Sources: sourcesOf(clusters...), PollInterval: time.Second, Warn: func(error) { *lines = append(*lines, "warning") },
		Print: func(l Line) error { *lines = append(*lines, l.Text[:min(len(l.Text), 4)]); return nil },
	}
}

func TestLogsAreMergedWithoutUnreachableCluster(t *testing.T) {
	t.Parallel()
	var lines []string
	long := strings.Repeat("2", 3*maxLineBytes)
	err := newReader(&lines, newFakeCluster(t, running, long, "3"), &fakeCluster{down: true},
		newFakeCluster(t, running, "1", "4")).Run(t.Context())
	assert.DeepEqual(t, lines, []string{"warning", "1", "2222", "3", "4"})
	assert.Assert(t, errors.As(err, new(failure.UnreachableClustersError)))
}

func TestFollowPrintsEachLineOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		c := newFakeCluster(t, running, "1", "2")
		reader := newReader(&lines, c)
		reader.Options = corev1.PodLogOptions{Follow: true, TailLines: new(int64(0))}
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			defer cancel()
			for _, change := range []func(){
				func() { c.log = append(c.log, "3", "3b", "2err") },
				func() { c.down = true },
				func() {
					c.previous, c.log, c.pod.Status.ContainerStatuses[0].RestartCount = append(c.log, "3c", "4"), []string{"5"}, 1
				},
				func() { c.down = false },
				func() { c.pod, c.log = newFakeCluster(t, running).pod, []string{"1new", "2new"}; c.pod.UID = "new" },
				func() {},
			} {
				time.Sleep(3100 * time.Millisecond)
				c.Lock()
				change()
				c.Unlock()
			}
		}()
		assert.ErrorIs(t, reader.Run(ctx), context.Canceled)
		assert.DeepEqual(t, lines, []string{"3", "3b", "2err", "warning", "3c", "4", "5", "1new", "2new"})
	})
}

func TestFailuresNameContainerExitAndEvent(t *testing.T) {
	t.Parallel()
	const (
		crashed = "restartCount: 3, lastState: {terminated: {exitCode: 137, reason: OOMKilled, message: data, finishedAt: " +
			"'2030-01-01T00:00:00Z'}}"
		looping = "{name: side, state: {waiting: {reason: CrashLoopBackOff}}, " + crashed + "}"
	)
	for _, row := range [][2]string{
		{running, ""},
		{"{containerStatuses: [{name: db, state: {running: {}}}, " + looping + "]}", "side 3 OOMKilled BackOff 1now"},
		{
			"{containerStatuses: [{name: db, state: {waiting: {reason: PodInitializing}}}], initContainerStatuses: [" + looping + "]}",
			"side 3 OOMKilled BackOff 1now",
		},
		{strings.Replace(running, "ready: true", "ready: true, "+crashed, 1), "db 3 OOMKilled Unhealthy 1before"},
		{"{containerStatuses: [{name: db, state: {waiting: {reason: ImagePullBackOff}}}]}", "db 0  Unhealthy "},
		{"{phase: Pending}", " 0  FailedMount "},
	} {
		status, want := row[0], row[1]
		c := newFakeCluster(t, status, "1now\x1b[2J")
		c.previous = []string{"1before"}
		assert.NilError(t, yaml.Unmarshal([]byte(`
- {involvedObject: {uid: u}, reason: FailedMount}
- {involvedObject: {uid: u, fieldPath: "spec.containers{db}"}, reason: Unhealthy, message: "Liveness probe failed: data"}
- {involvedObject: {uid: u, fieldPath: "spec.containers{db}"}, reason: BackOff, message: Back-off pulling}
- {involvedObject: {uid: u, fieldPath: "spec.containers{side}"}, reason: BackOff, message: Back-off restarting}
- {involvedObject: {uid: u}, reason: FailedScheduling}
- {involvedObject: {uid: earlier}, reason: Evicted}`), &c.events))
		failures, got := FindFailures(t.Context(), sourcesOf(c, &fakeCluster{down: true}), time.Time{}, ""), ""
		var terminal strings.Builder
		WriteTails(t.Context(), &terminal, failures)
		for _, f := range failures {
			reason, _, _ := strings.Cut(f.Event, ":")
			got += fmt.Sprintf("%s %d %s %s %s", f.Container, f.Restarts, f.ExitReason, reason,
				regexp.MustCompile(`1(now|before)`).FindString(terminal.String()))
			assert.Check(t, !strings.Contains(fmt.Sprint(f.Lines()), "data") && !strings.Contains(terminal.String(), "\x1b"))
		}
		assert.Equal(t, got, want, status)
		c.forbidden = true
		assert.Equal(t, len(FindFailures(t.Context(), sourcesOf(c), time.Time{}, "")), len(failures))
	}
}

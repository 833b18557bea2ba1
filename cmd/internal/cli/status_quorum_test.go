package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/session"
)

// etcdAPIServer fakes a cluster with one ready etcd member, whose member list has the given clusters.
type etcdAPIServer struct {
	emptyAPIServer
	voters   string // such as abc
	noLeader bool
	denyExec bool
	// runCommand, if set, replaces etcdctl.
	runCommand func(argv []string) (stdout string, succeeded bool)
}

func (e etcdAPIServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	list := func(version, kind string, item jsonObject) {
		writeJSON(w, 200, jsonObject{"kind": kind + "List", "apiVersion": version, "metadata": jsonObject{}, "items": []jsonObject{item}})
	}
	statefulSet := jsonObject{
		"kind": "StatefulSet", "apiVersion": "apps/v1",
		"metadata": jsonObject{"name": "db", "generation": 1}, "status": jsonObject{"observedGeneration": 1},
		"spec": jsonObject{
			"replicas": 1, "updateStrategy": jsonObject{"rollingUpdate": jsonObject{"partition": 1}},
			"volumeClaimTemplates": []jsonObject{{"metadata": jsonObject{"name": "datadir"}, "spec": jsonObject{
				"storageClassName": "fast", "resources": jsonObject{"requests": jsonObject{"storage": "10Gi"}},
			}}},
		},
	}
	switch _, resource, _ := strings.Cut(r.URL.Path, "/namespaces/db/"); {
	case r.Method == http.MethodGet && resource == "statefulsets":
		list("apps/v1", "StatefulSet", statefulSet)
	case resource == "statefulsets/db" && (r.Method == http.MethodGet || r.URL.Query().Has("dryRun")):
		writeJSON(w, 200, statefulSet) // a plan waits for as long as this response and the list disagree
	case r.Method == http.MethodGet && resource == "pods":
		owner := jsonObject{"kind": "StatefulSet", "apiVersion": "apps/v1", "name": "db", "controller": true}
		list("v1", "Pod", jsonObject{
			"metadata": jsonObject{"name": "db-0", "ownerReferences": []jsonObject{owner}}, "spec": jsonObject{"nodeName": "n-a"},
			"status": jsonObject{
				"phase": "Running", "podIPs": []jsonObject{{"ip": "10.0.0.1"}},
				"conditions": []jsonObject{{"type": "Ready", "status": "True"}},
			},
		})
	case r.Method == http.MethodGet && resource == "configmaps/quorate-db":
		writeJSON(w, 200, jsonObject{
			"kind": "ConfigMap", "apiVersion": "v1", "metadata": jsonObject{"name": "quorate-db"},
			"data": jsonObject{"database.json": `{"clusterID":"7"}`},
		})
	case resource == "pods/db-0/exec" && e.denyExec:
		writeJSON(w, 403, jsonObject{
			"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Forbidden", "code": 403,
			"message": `pods "db-0" is forbidden: User "u" cannot create resource "pods/exec"`,
		})
	case resource == "pods/db-0/exec":
		e.serveEtcdctl(w, r)
	default:
		e.emptyAPIServer.ServeHTTP(w, r)
	}
}

func (e etcdAPIServer) serveEtcdctl(w http.ResponseWriter, r *http.Request) {
	conn, err := (&websocket.Upgrader{Subprotocols: []string{"v4.channel.k8s.io"}}).Upgrade(w, r, nil)
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	stdout, succeeded := e.runEtcdctl(r.URL.Query()["command"])
	status := `{"status":"Success"}`
	if !succeeded {
		status = `{"status":"Failure","reason":"NonZeroExitCode","details":{"causes":[{"reason":"ExitCode","message":"1"}]}}`
	}
	_ = conn.WriteMessage(websocket.BinaryMessage, append([]byte{channelStdout}, stdout...))
	_ = conn.WriteMessage(websocket.BinaryMessage, append([]byte{channelError}, status...))
	_ = conn.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""),
		time.Now().Add(time.Minute))
}

// runEtcdctl fails every command that contacts the other members, as if one of them were dead.
func (e etcdAPIServer) runEtcdctl(argv []string) (stdout string, succeeded bool) {
	if e.runCommand != nil {
		return e.runCommand(argv)
	}
	header, leader := fmt.Sprintf(`"header":{"cluster_id":7,"member_id":%d}`, e.name[0]), e.voters[0]
	if e.noLeader {
		leader = 0
	}
	switch {
	case slices.Contains(argv, "--cluster"):
		return "", false
	case slices.Contains(argv, "status"):
		return fmt.Sprintf(`[{"Status":{%s,"leader":%d}}]`, header, leader), true
	case slices.Contains(argv, "member"):
		var members []string
		for _, c := range e.voters {
			members = append(members, fmt.Sprintf(`{"ID":%d,"peerURLs":["http://db-0.%c.db.example.com:2380"],"clientURLs":["x"]}`, c, c))
		}
		return fmt.Sprintf(`{%s,"members":[%s]}`, header, strings.Join(members, ",")), true
	}
	return "", !e.noLeader
}

const threeEtcdMembers = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: etcd
  membership: static
  image: gcr.io/etcd-development/etcd:v3.7.3
  storage: {size: 10Gi, className: fast}
  tls: {mode: disabled}
  dns: {zone: db.example.com}
  regions:
    - {name: region-a, clusters: [{name: a, replicas: 1}]}
    - {name: region-b, clusters: [{name: b, replicas: 1}]}
    - {name: region-c, clusters: [{name: c, replicas: 1}]}
`

// runAgainstEtcd runs a command with JSON output against the clusters a, b and c.
func runAgainstEtcd(t *testing.T, members [3]etcdAPIServer, args ...string) (code int, output string) {
	t.Helper()
	servers := map[string]string{}
	for i, member := range members {
		name := "abc"[i : i+1]
		member.emptyAPIServer = emptyAPIServer{name, "region-" + name, "v1.35.0"}
		servers[name] = startAPIServer(t, member)
	}
	topology := writeTempFile(t, "topology.yaml", threeEtcdMembers)
	var out, problems bytes.Buffer
	p := &process{
		in: strings.NewReader(""), out: &out, err: &problems, env: func(string) string { return "" }, now: time.Now,
		random: strings.NewReader(strings.Repeat("x", 1<<10)), interrupts: &session.InterruptDispatcher{},
	}
	code = p.runCommandLine(t.Context(), append(args, "--output", "json", "-f", topology, "--kubeconfig", writeKubeconfig(t, servers),
		"--state-dir", t.TempDir()))
	t.Log(&problems)
	assert.Check(t, !strings.Contains(problems.String(), "waiting up to"), "the command waited for the fake clusters to change")
	return code, out.String()
}

func TestSplitBrainRefusesChanges(t *testing.T) {
	t.Parallel()
	split, intact := [3]etcdAPIServer{{voters: "a"}, {voters: "abc"}, {voters: "abc"}}, [3]etcdAPIServer{}
	for i := range intact {
		intact[i].voters = "abc"
	}
	for _, test := range []struct {
		members [3]etcdAPIServer
		command string
		refused bool
	}{
		{split, "plan", true},
		{split, "restart --auto-approve", true},
		{split, "replace a/db-0 --auto-approve", true},
		{split, "destroy --dry-run", false},
		{intact, "restart --dry-run", false},
	} {
		t.Run(test.command, func(t *testing.T) {
			t.Parallel()
			code, output := runAgainstEtcd(t, test.members, strings.Fields(test.command)...)
			assert.Assert(t, strings.Contains(output, `"deployment"`), "no plan was printed")
			assert.Equal(t, strings.Contains(output, `"split-brain"`), test.refused, output)
			assert.Assert(t, !test.refused || code == ExitUnsafe, "exit code %d", code)
		})
	}
}

func TestStatusQueriesEachMember(t *testing.T) {
	t.Parallel()
	healthy, cutOff := etcdAPIServer{voters: "abc"}, etcdAPIServer{voters: "abc", noLeader: true}
	for name, test := range map[string]struct {
		members       [3]etcdAPIServer
		state, quorum string
		code          int
	}{
		"split brain":    {[3]etcdAPIServer{{voters: "a"}, healthy, healthy}, "split-brain", "split-brain", ExitGoalNotMet},
		"one is cut off": {[3]etcdAPIServer{cutOff, healthy, healthy}, "exposed", "held", ExitOK},
		"no leader":      {[3]etcdAPIServer{cutOff, cutOff, cutOff}, "no-quorum", "lost", ExitGoalNotMet},
		"no permission":  {[3]etcdAPIServer{{denyExec: true}, {denyExec: true}, {denyExec: true}}, "unseen", "presumed", ExitOK},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, output := runAgainstEtcd(t, test.members, "status", "--timeout=1m")
			var got struct {
				State  string
				Quorum struct{ State string }
				Unwell []string
			}
			assert.NilError(t, json.Unmarshal([]byte(output), &got))
			assert.Equal(t, code, test.code)
			assert.Equal(t, got.State+" "+got.Quorum.State, test.state+" "+test.quorum, output)
			assert.Equal(t, len(got.Unwell), 0, "healthy members are blamed: %v", got.Unwell)
		})
	}
}

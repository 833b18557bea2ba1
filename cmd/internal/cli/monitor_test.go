package cli

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/viper"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner/safety"
)

func TestStatusCheckExitCode(t *testing.T) {
	t.Parallel()
	healthy, cutOff, denied := etcdAPIServer{voters: "abc"}, etcdAPIServer{voters: "abc", noLeader: true}, etcdAPIServer{denyExec: true}
	for name, test := range map[string]struct {
		members        [3]etcdAPIServer
		code           int
		result, reason string
	}{
		"no exec permission": {[3]etcdAPIServer{denied, denied, denied}, ExitGoalNotMet, "unknown", "database-not-queried"},
		"a query fails":      {[3]etcdAPIServer{healthy, healthy, healthy}, ExitGoalNotMet, "unknown", "health-check-failed"},
		"one is cut off":     {[3]etcdAPIServer{cutOff, healthy, healthy}, ExitGoalNotMet, "not-met", "low-fault-tolerance"},
		"no leader":          {[3]etcdAPIServer{cutOff, cutOff, cutOff}, ExitGoalNotMet, "not-met", "no-quorum"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			code, output := runAgainstEtcd(t, test.members, "status", "--check", "--timeout=1m")
			var got struct{ Check safety.SurvivalCheck }
			assert.NilError(t, json.Unmarshal([]byte(output), &got))
			assert.Equal(t, string(got.Check.Result)+" "+got.Check.Reason, test.result+" "+test.reason, output)
			assert.Equal(t, got.Check.DatabaseChecked, !test.members[0].denyExec)
			assert.Equal(t, code, test.code)
		})
	}
}

// startEtcdClusters starts the clusters of threeEtcdMembers. They pass each request to intercept first, which may respond to it.
func startEtcdClusters(
	t *testing.T, member etcdAPIServer, intercept func(cluster string, w http.ResponseWriter, r *http.Request) bool,
) (kubeconfig string) {
	t.Helper()
	servers := map[string]string{}
	for _, name := range []string{"a", "b", "c"} {
		api := member
		api.emptyAPIServer = emptyAPIServer{name, "region-" + name, "v1.35.0"}
		server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !intercept(name, w, r) {
				api.ServeHTTP(w, r)
			}
		}))
		t.Cleanup(server.Close)
		servers[name] = server.URL
	}
	kubeconfig = writeKubeconfig(t, servers)
	replaceInFile(t, kubeconfig, "{server:", "{insecure-skip-tls-verify: true, server:") // client-go sends tokens only over TLS
	return kubeconfig
}

func replaceInFile(t *testing.T, path, old, replacement string) {
	t.Helper()
	data, err := os.ReadFile(path)
	assert.NilError(t, err)
	assert.Assert(t, strings.Contains(string(data), old))
	assert.NilError(t, os.WriteFile(path, []byte(strings.ReplaceAll(string(data), old, replacement)), 0o600))
}

func rejectCredentials(w http.ResponseWriter) bool {
	writeJSON(w, 401, jsonObject{"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Unauthorized", "code": 401})
	return true
}

func TestStatusCheckAndMonitorExitCodes(t *testing.T) {
	t.Parallel()
	kubeconfig := startEtcdClusters(t, etcdAPIServer{voters: "abc"}, func(cluster string, w http.ResponseWriter, _ *http.Request) bool {
		return cluster == "c" && rejectCredentials(w)
	})
	region := writeTempFile(t, "topology.yaml", threeEtcdMembers)
	none := writeTempFile(t, "topology.yaml", threeEtcdMembers+"  survive: {failure: none}\n")
	for line, want := range map[string]int{
		"status -f " + region:                           ExitUnreachable,
		"status --check -f " + region:                   ExitGoalNotMet,
		"status --check --timeout=1m -f " + none:        ExitUnreachable, // the goal is met without cluster c
		"status --check --watch -f " + region:           ExitInvalid,
		"monitor --listen 9742 -f " + region:            ExitInvalid,
		"monitor --refresh-interval 30ms -f " + region:  ExitInvalid,
		"monitor --refresh-timeout 0s -f " + region:     ExitInvalid,
		"monitor -f " + os.DevNull:                      ExitInvalid,
		"monitor -f " + filepath.Join(t.TempDir(), "x"): ExitInvalid,
	} {
		var stdout, stderr strings.Builder
		p := &process{
			in: strings.NewReader(""), out: &stdout, err: &stderr, env: func(string) string { return "" }, now: time.Now,
			interrupts: &session.InterruptDispatcher{},
		}
		code := p.runCommandLine(t.Context(), append(strings.Fields(line), "--kubeconfig", kubeconfig))
		assert.Check(t, code == want, "%s: exit code %d\n%s", line, code, &stderr)
		assert.Check(t, strings.Contains(stdout.String(), "Survival check:") == (strings.Contains(line, "--check") && want != ExitInvalid))
	}
}

func TestMonitorRefreshReloadsFilesAndStaysWithinItsRole(t *testing.T) {
	t.Parallel()
	var requests sync.Map
	kubeconfig := startEtcdClusters(t, etcdAPIServer{denyExec: true}, func(_ string, w http.ResponseWriter, r *http.Request) bool {
		requests.Store(r.Method+" "+r.URL.Path, true)
		return r.Header.Get("Authorization") != "Bearer rotated" && rejectCredentials(w)
	})
	replaceInFile(t, kubeconfig, "user: {}", "user: {token: expired}")
	topology := writeTempFile(t, "topology.yaml", threeEtcdMembers)
	a := &app{process: &process{env: func(string) string { return "" }, now: time.Now, err: io.Discard}, log: slog.New(slog.DiscardHandler)}
	a.settings = viper.New()
	a.settings.Set("file", topology)
	a.settings.Set("kubeconfig", kubeconfig)
	o := monitorOptions{timeout: time.Hour}
	a.session = a.newSession("quorate monitor")
	a.session.Monitor = &o.access
	expectUnknown := func(reason string) {
		t.Helper()
		snapshot, err := monitorCmd{a}.collectSnapshot(t.Context(), o)
		assert.NilError(t, err)
		check := snapshot.Status.CheckSurvival()
		assert.Check(t, check.Result == safety.GoalUnknown && check.Reason == reason, check)
	}
	sent := func(text string) (found bool) {
		for request := range requests.Range {
			found = found || strings.Contains(request.(string), text)
		}
		return found
	}
	expectUnknown("unreachable")
	replaceInFile(t, kubeconfig, "token: expired", "token: rotated")
	expectUnknown("database-not-queried")
	for _, text := range []string{"/exec", "/proxy", "/secrets", "POST", "PATCH", "PUT"} {
		assert.Check(t, !sent(text), text)
	}
	o.access = session.MonitorAccess{QueryDatabase: true, QueryKubelets: true}
	expectUnknown("database-not-queried") // the API servers deny exec
	assert.Check(t, sent("/exec") && sent("/proxy"))
	replaceInFile(t, topology, "profile:", "typo:")
	_, err := monitorCmd{a}.collectSnapshot(t.Context(), o)
	assert.ErrorContains(t, err, "typo")
}

// `endpoint status --cluster` fails in every member while one is partitioned.
func TestMonitorReportsTheQuotaOfMembersThatAreNotPartitioned(t *testing.T) {
	t.Parallel()
	servers := map[string]string{}
	for _, name := range []string{"a", "b", "c"} {
		member := etcdAPIServer{emptyAPIServer: emptyAPIServer{name, "region-" + name, "v1.35.0"}, voters: "abc", noLeader: name == "c"}
		withSizes := member
		withSizes.runCommand = func(argv []string) (string, bool) {
			stdout, succeeded := member.runEtcdctl(argv)
			const sizes = `"Endpoint":"http://127.0.0.1:2379","Status":{"dbSize":90,"dbSizeInUse":80,"dbSizeQuota":100,`
			return strings.Replace(stdout, `"Status":{`, sizes, 1), succeeded
		}
		servers[name] = startAPIServer(t, withSizes)
	}
	a := &app{process: &process{env: func(string) string { return "" }, now: time.Now, err: io.Discard}, log: slog.New(slog.DiscardHandler)}
	a.settings = viper.New()
	a.settings.Set("file", writeTempFile(t, "topology.yaml", threeEtcdMembers))
	a.settings.Set("kubeconfig", writeKubeconfig(t, servers))
	o := monitorOptions{timeout: time.Hour, access: session.MonitorAccess{QueryDatabase: true, Limiter: &session.QueryLimiter{}}}
	a.session = a.newSession("quorate monitor")
	a.session.Monitor = &o.access
	snapshot, err := monitorCmd{a}.collectSnapshot(t.Context(), o)
	assert.NilError(t, err)
	percent := map[string]int{}
	for _, quota := range snapshot.Status.DiskUsage.Quotas {
		percent[quota.ID.Cluster] = quota.Percent
	}
	assert.DeepEqual(t, percent, map[string]int{"a": 90, "b": 90})
	assert.Equal(t, snapshot.Status.CheckSurvival().Result, safety.GoalNotMet)
}

package cli

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/gorilla/websocket"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// execAPIServer fakes a cluster with one ready pod. An exec session records its command, echoes its input until it reads "end", and exits
// with code 3.
type execAPIServer struct {
	emptyAPIServer
	mu       sync.Mutex
	readyPod string
	commands []string
	// omitsStatus ends each session without an exit code.
	omitsStatus bool
}

func (c *execAPIServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	pod, isPod := strings.CutPrefix(r.URL.Path, "/api/v1/namespaces/bank/pods/")
	switch name, execs := strings.CutSuffix(pod, "/exec"); {
	case !isPod:
		c.emptyAPIServer.ServeHTTP(w, r)
	case !execs:
		ready := map[bool]string{true: "True", false: "False"}[name == c.readyPod]
		writeJSON(w, 200, jsonObject{
			"kind": "Pod", "apiVersion": "v1", "metadata": jsonObject{"name": name, "namespace": "bank"},
			"status": jsonObject{"conditions": []jsonObject{{"type": "Ready", "status": ready}}},
		})
	default:
		c.serveExec(w, r, name)
	}
}

// The channels of the WebSocket exec protocol (KEP-4006).
const (
	channelStdin, channelStdout, channelError, channelResize = 0, 1, 3, 4
)

func (c *execAPIServer) serveExec(w http.ResponseWriter, r *http.Request, pod string) {
	upgrader := websocket.Upgrader{Subprotocols: []string{"v5.channel.k8s.io", "v4.channel.k8s.io"}}
	conn, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	send := func(channel byte, text string) {
		_ = conn.WriteMessage(websocket.BinaryMessage, append([]byte{channel}, text...))
	}
	if r.URL.Query().Get("command") == "sh" { // the container has none
		send(channelError, `{"status": "Failure", "message": "executable file not found"}`)
		return
	}
	c.mu.Lock()
	c.commands = append(c.commands, pod+": "+strings.Join(r.URL.Query()["command"], " "))
	c.mu.Unlock()
	send(channelStdout, "ready> ")
	for typed := ""; r.URL.Query().Get("stdin") == "true" && !strings.Contains(typed, "end"); {
		_, message, err := conn.ReadMessage()
		switch {
		case err != nil:
			return
		case len(message) > 1 && message[0] == channelResize:
			send(channelStdout, "size "+string(message[1:])+"\r\n")
		case len(message) > 1 && message[0] == channelStdin:
			typed += string(message[1:])
			send(channelStdout, strings.ReplaceAll(string(message[1:]), "\x03", "<Ctrl-C>"))
		}
	}
	if c.omitsStatus {
		_ = conn.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""))
		return
	}
	status, _ := json.Marshal(jsonObject{
		"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NonZeroExitCode", "message": "command terminated",
		"details": jsonObject{"causes": []jsonObject{{"reason": "ExitCode", "message": "3"}}},
	})
	send(channelError, string(status))
	_ = conn.WriteMessage(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""))
}

// quorateCommand prepares a quorate process for a single cluster served by c.
func (c *execAPIServer) quorateCommand(t *testing.T, profile string, args ...string) *exec.Cmd {
	t.Helper()
	topology := writeTempFile(t, "topology.yaml", `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: `+profile+`
  image: db:v25.4.1
  storage: {size: 1Gi, className: fast}
  survive: {failure: none}
  dns: {zone: db.example.com}
  regions:
    - {name: us, clusters: [{name: use1, replicas: 3}]}
`)
	cmd := exec.Command("quorate", append(args, "-f", topology)...) // TestMain puts it first in PATH
	cmd.Env = append(os.Environ(), "HOME="+t.TempDir(), "KUBECONFIG="+writeKubeconfig(t, map[string]string{"use1": startAPIServer(t, c)}),
		"TERM=xterm-256color")
	return cmd
}

// The client receives every key and every resize, and the terminal is restored afterwards.
func TestSQLAttachesAndRestoresTerminal(t *testing.T) {
	t.Parallel()
	api := &execAPIServer{emptyAPIServer: emptyAPIServer{"use1", "us", "v1.34.2"}, readyPod: "bank-1"}
	call := api.quorateCommand(t, "cockroachdb", "sql")
	// The macOS kernel sets the state flag PENDIN, 0x20000000, when a terminal leaves raw mode.
	shell := exec.Command("sh", "-c", `modes() { stty -g | sed 's/lflag=20000*/lflag=/'; }
		before=$(modes); "$@"; echo "exit $?"; [ "$before" = "$(modes)" ] && echo restored`, "sh")
	shell.Args, shell.Env = append(shell.Args, call.Args...), call.Env
	p := subprocess.StartOnTerminal(t, shell, "")
	p.WaitForOutput(t, "", "ready> ")
	p.ResizeTerminal(t, 123, 45)
	p.WaitForOutput(t, "", `"Width":123`)
	p.SendInput(t, "\x03")
	p.WaitForOutput(t, "", "<Ctrl-C>")
	p.SendInput(t, "end\r")
	p.WaitForOutput(t, "", "exit 18")
	p.WaitForOutput(t, "", "restored")
	p.Wait()
	if ran := strings.Join(api.commands, "\n"); !strings.HasPrefix(ran, "bank-1: cockroach sql --certs-dir=") {
		t.Errorf("executed %q", ran)
	}
}

// The client receives the piped input, and standard output contains only the client's output.
func TestSQLWithPipedInput(t *testing.T) {
	t.Parallel()
	api := &execAPIServer{emptyAPIServer: emptyAPIServer{"use1", "us", "v1.34.2"}, readyPod: "bank-1"}
	call := api.quorateCommand(t, "cockroachdb", "sql")
	call.Stdin = strings.NewReader("SELECT 1;\nend\n")
	result := subprocess.Run(t, call)
	if result.Code != ExitClientFailed || result.Stdout != "ready> SELECT 1;\nend\n" {
		t.Errorf("exit %d, %q\n%s", result.Code, result.Stdout, result.Stderr)
	}
	for _, statement := range []string{"SELECT 1", ""} {
		loop := api.quorateCommand(t, "cockroachdb", "sql", "--execute", statement)
		loop.Stdin = strings.NewReader("the next line\nend\n")
		if result := subprocess.Run(t, loop); result.Stdout != "ready> " {
			t.Errorf("statement %q consumed standard input: %q", statement, result.Stdout)
		}
	}
	etcd := api.quorateCommand(t, "etcd", "client")
	if result := subprocess.Run(t, etcd); result.Code != ExitInvalid {
		t.Errorf("a client without a shell and without a command: exit %d\n%s", result.Code, result.Stderr)
	}
}

func TestSQLFailsOnceIfTheExitCodeIsLost(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"cockroachdb", "sql", "--execute=SELECT 1"}, {"cockroachdb", "sql"}, {"etcd", "client", "defrag"}} {
		api := &execAPIServer{emptyAPIServer: emptyAPIServer{"use1", "us", "v1.34.2"}, readyPod: "bank-1", omitsStatus: true}
		call := api.quorateCommand(t, args[0], args[1:]...)
		call.Stdin = strings.NewReader("end\n")
		if result := subprocess.Run(t, call); result.Code != ExitClientFailed || len(api.commands) != 1 {
			t.Errorf("%q: exit %d after %q\n%s", args, result.Code, api.commands, result.Stderr)
		}
	}
}

// --replica selects that replica even if it is not ready. With an invalid name, nothing runs.
func TestSQLRunsInSpecifiedReplica(t *testing.T) {
	t.Parallel()
	api := &execAPIServer{emptyAPIServer: emptyAPIServer{"use1", "us", "v1.34.2"}, readyPod: "bank-1"}
	for flags, want := range map[string]int{
		"--replica=use1/bank-2": ExitClientFailed, "--replica=use1/bank-3": ExitInvalid, "--replica=": ExitInvalid,
		"--replica=use1/bank-2 --cluster=use1": ExitInvalid,
	} {
		call := api.quorateCommand(t, "etcd", strings.Fields("client defrag "+flags)...)
		call.Stdin = strings.NewReader("end\n")
		result := subprocess.Run(t, call)
		if result.Code != want {
			t.Errorf("%s: exit %d, want %d\n%s", flags, result.Code, want, result.Stderr)
		}
	}
	if len(api.commands) != 1 || !strings.HasPrefix(api.commands[0], "bank-2: ") {
		t.Errorf("executed %q", api.commands)
	}
}

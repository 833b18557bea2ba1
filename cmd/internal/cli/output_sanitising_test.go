package cli

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"quorate.dev/quorate/cmd/internal/session"
)

// terminalControlSequences contains ESC, CSI, OSC, CR, BS, a C1 control and a bidirectional override.
const terminalControlSequences = "a\x1b[31mb\x1b]0;title\x07c\rd\be\u009b2Jf\u202eg"

// controlCharacterAPIServer fakes a cluster whose pod status, field managers and errors contain terminalControlSequences.
type controlCharacterAPIServer struct {
	emptyAPIServer
	forbidsPods bool
}

func (h controlCharacterAPIServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, body := h.responseFor(r)
	owner := jsonObject{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "bank", "uid": "s", "controller": true}
	meta := jsonObject{"name": "bank-0", "namespace": "bank", "uid": "p", "ownerReferences": []jsonObject{owner}}
	sts := jsonObject{
		"apiVersion": "apps/v1", "kind": "StatefulSet",
		"metadata": jsonObject{"name": "bank", "namespace": "bank", "uid": "s", "generation": 1},
		"spec":     jsonObject{"replicas": 3}, "status": jsonObject{"observedGeneration": 1, "replicas": 3},
	}
	switch {
	case h.forbidsPods && strings.HasSuffix(r.URL.Path, "/pods"):
		status, body = 403, jsonObject{
			"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Forbidden", "code": 403,
			"message": "no, said the server: " + terminalControlSequences,
		}
	case strings.HasSuffix(r.URL.Path, "/statefulsets"):
		body["items"] = []jsonObject{sts}
	case strings.HasSuffix(r.URL.Path, "/statefulsets/bank") && r.Method == http.MethodGet:
		status, body = 200, sts
	case strings.HasSuffix(r.URL.Path, "/pods"):
		waiting := jsonObject{"reason": "ImagePullBackOff", "message": "the pod waits: " + terminalControlSequences}
		body["items"] = []jsonObject{{
			"metadata": meta, "status": jsonObject{
				"phase": "Pending", "containerStatuses": []jsonObject{{"name": "db", "state": jsonObject{"waiting": waiting}}},
			},
		}}
	case strings.HasSuffix(r.URL.Path, "/services/bank") && r.Method == http.MethodGet:
		status, body = 200, jsonObject{
			"kind": "Service", "apiVersion": "v1", "metadata": jsonObject{"name": "bank", "namespace": "bank", "uid": "v"},
		}
	case strings.HasSuffix(r.URL.Path, "/services/bank"):
		cause := jsonObject{
			"reason": "FieldManagerConflict", "message": `conflict with "the manager ` + terminalControlSequences + `" using v1`,
			"field": ".spec.ports",
		}
		status, body = 409, jsonObject{
			"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Conflict", "code": 409, "message": "conflict",
			"details": jsonObject{"causes": []jsonObject{cause}},
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

// No output contains raw control characters from servers, pods or field managers. JSON output preserves the full text.
func TestUntrustedTextIsSanitised(t *testing.T) {
	chdirToFixture(t)
	servers := map[string]string{}
	for name, region := range map[string]string{"use1": "us-east1", "usw1": "us-west1", "euw1": "europe-west1"} {
		servers[name] = startAPIServer(t, controlCharacterAPIServer{emptyAPIServer{name, region, "v1.37.2"}, name == "use1"})
	}
	kubeconfig := writeKubeconfig(t, servers)
	for line, want := range map[string][]string{
		"status --timeout=1m":                   {"said the server", "the pod waits"},
		"status --timeout=1m --output json":     {"the pod waits"},
		"plan":                                  {"the manager"},
		"plan --output json":                    {"the manager"},
		"status --timeout=1m --log-level debug": {"the pod waits"},
		"apply --auto-approve":                  {"said the server"},
		"apply --auto-approve --no-color":       {"said the server"},
	} {
		t.Run(line, func(t *testing.T) {
			var out, stderr bytes.Buffer
			p := &process{
				in: strings.NewReader(""), out: &out, err: &stderr, env: func(string) string { return "" }, now: time.Now,
				random: strings.NewReader(strings.Repeat("x", 1<<10)), interrupts: &session.InterruptDispatcher{},
			}
			p.runCommandLine(t.Context(), append(strings.Fields(line), "--kubeconfig", kubeconfig, "--state-dir", t.TempDir()))
			for _, r := range out.String() + stderr.String() {
				if r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)) {
					t.Fatalf("%U is shown:\n%q\n%q", r, out.String(), stderr.String())
				}
			}
			for _, text := range want {
				if !strings.Contains(out.String()+stderr.String(), text) {
					t.Errorf("output lacks %q:\n%s\n%s", text, out.String(), stderr.String())
				}
			}
			if strings.Contains(line, "json") && !jsonContainsString(t, out.Bytes(), terminalControlSequences) {
				t.Errorf("the JSON output is incomplete:\n%s", out.String())
			}
		})
	}
}

func jsonContainsString(t *testing.T, document []byte, text string) bool {
	t.Helper()
	var contains func(v any) bool
	contains = func(v any) bool {
		switch v := v.(type) {
		case string:
			return strings.Contains(v, text)
		case []any:
			return slices.ContainsFunc(v, contains)
		case map[string]any:
			for _, item := range v {
				if contains(item) {
					return true
				}
			}
		}
		return false
	}
	var decoded any
	if err := json.Unmarshal(document, &decoded); err != nil {
		t.Fatal(err)
	}
	return contains(decoded)
}

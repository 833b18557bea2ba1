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

// hostile contains ESC, CSI, OSC, CR, BS, a C1 control and a bidirectional override.
const hostile = "a\x1b[31mb\x1b]0;title\x07c\rd\be\u009b2Jf\u202eg"

// hostileAPI fakes a cluster whose pod status, field managers and errors contain terminalControlSequences.
type hostileAPI struct {
	emptyAPI
	fails bool
}

func (h hostileAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, body := h.answer(r)
	owner := object{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "bank", "uid": "s", "controller": true}
	meta := object{"name": "bank-0", "namespace": "bank", "uid": "p", "ownerReferences": []object{owner}}
	set := object{
		"apiVersion": "apps/v1", "kind": "StatefulSet",
		"metadata": object{"name": "bank", "namespace": "bank", "uid": "s", "generation": 1},
		"spec":     object{"replicas": 3}, "status": object{"observedGeneration": 1, "replicas": 3},
	}
	switch {
	case h.fails && strings.HasSuffix(r.URL.Path, "/pods"):
		status, body = 403, object{
			"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Forbidden", "code": 403,
			"message": "no, said the server: " + hostile,
		}
	case strings.HasSuffix(r.URL.Path, "/statefulsets"):
		body["items"] = []object{set}
	case strings.HasSuffix(r.URL.Path, "/statefulsets/bank") && r.Method == http.MethodGet:
		status, body = 200, set
	case strings.HasSuffix(r.URL.Path, "/pods"):
		waits := object{"reason": "ImagePullBackOff", "message": "the pod waits: " + hostile}
		body["items"] = []object{{
			"metadata": meta, "status": object{
				"phase": "Pending", "containerStatuses": []object{{"name": "db", "state": object{"waiting": waits}}},
			},
		}}
	case strings.HasSuffix(r.URL.Path, "/services/bank") && r.Method == http.MethodGet:
		status, body = 200, object{
			"kind": "Service", "apiVersion": "v1", "metadata": object{"name": "bank", "namespace": "bank", "uid": "v"},
		}
	case strings.HasSuffix(r.URL.Path, "/services/bank"):
		cause := object{
			"reason": "FieldManagerConflict", "message": `conflict with "the manager ` + hostile + `" using v1`, "field": ".spec.ports",
		}
		status, body = 409, object{
			"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "Conflict", "code": 409, "message": "conflict",
			"details": object{"causes": []object{cause}},
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

// No output contains raw control characters from servers, pods or field managers. JSON output preserves the full text.
func TestTextOfOthers(t *testing.T) {
	inFixture(t)
	servers := map[string]string{}
	for name, region := range map[string]string{"use1": "us-east1", "usw1": "us-west1", "euw1": "europe-west1"} {
		servers[name] = serverOf(t, hostileAPI{emptyAPI{name, region, "v1.37.2"}, name == "use1"})
	}
	kubeconfig := kubeconfigOf(t, servers)
	for line, want := range map[string][]string{
		"status":                          {"said the server", "the pod waits"},
		"status --output json":            {"the pod waits"},
		"plan":                            {"the manager"},
		"plan --output json":              {"the manager"},
		"status --log-level debug":        {"the pod waits"},
		"apply --auto-approve":            {"said the server"},
		"apply --auto-approve --no-color": {"said the server"},
	} {
		t.Run(line, func(t *testing.T) {
			var out, said bytes.Buffer
			p := &process{
				in: strings.NewReader(""), out: &out, err: &said, env: func(string) string { return "" }, now: time.Now,
				random: strings.NewReader(strings.Repeat("x", 1<<10)), interrupts: &session.Interrupts{},
			}
			p.run(t.Context(), append(strings.Fields(line), "--kubeconfig", kubeconfig, "--state-dir", t.TempDir()))
			for _, r := range out.String() + said.String() {
				if r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)) {
					t.Fatalf("%U is shown:\n%q\n%q", r, out.String(), said.String())
				}
			}
			for _, text := range want {
				if !strings.Contains(out.String()+said.String(), text) {
					t.Errorf("output lacks %q:\n%s\n%s", text, out.String(), said.String())
				}
			}
			if strings.Contains(line, "json") && !says(t, out.Bytes(), hostile) {
				t.Errorf("the JSON output is incomplete:\n%s", out.String())
			}
		})
	}
}

func says(t *testing.T, document []byte, text string) bool {
	t.Helper()
	var within func(v any) bool
	within = func(v any) bool {
		switch v := v.(type) {
		case string:
			return strings.Contains(v, text)
		case []any:
			return slices.ContainsFunc(v, within)
		case map[string]any:
			for _, item := range v {
				if within(item) {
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
	return within(decoded)
}

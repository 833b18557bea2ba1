package e2e

import (
	"encoding/base64"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/regions"
)

// putInside edits the topology to run a DNS server in every cluster, at a free address of the Service CIDR.
func (b *bank) putInside() {
	b.t.Helper()
	data, err := os.ReadFile(b.file())
	if err != nil {
		b.t.Fatal(err)
	}
	text := strings.Replace(string(data), `publish: [{serve: {listen: "127.0.0.1:5300"}}]`,
		`publish: [{serve: {inCluster: {image: "quorate.test/quorate:dev", forwarder: "quorate.test/coredns:v1.15.0"}}}]`, 1)
	for i, cluster := range clusterNames {
		first, err := b.sandbox.clients[cluster].CoreV1().Services("default").Get(b.t.Context(), "kubernetes", metav1.GetOptions{})
		if err != nil {
			b.t.Fatal(err)
		}
		server := strings.TrimSuffix(first.Spec.ClusterIP, ".1") + ".53"
		text = strings.Replace(text, "{name: "+cluster+", ", fmt.Sprintf("{name: %s, dnsServers: [%s], podCIDRs: [10.%d.0.0/16], ", cluster,
			server, 64+i), 1)
	}
	if err := os.WriteFile(b.file(), []byte(text), 0o600); err != nil {
		b.t.Fatal(err)
	}
}

// seesFromInside runs preflight with probes from pods, and checks that the network and pod DNS checks pass.
func (b *bank) seesFromInside(from ...string) {
	b.t.Helper()
	failed, doubtful := b.preflight(0, append([]string{"--mode", "preflight"}, from...)...)
	if slices.ContainsFunc(append(failed, doubtful...), func(check string) bool {
		return strings.HasSuffix(check, "/network") || strings.HasSuffix(check, "/pod-dns")
	}) {
		b.t.Errorf("%v: %q failed, and %q is inconclusive", from, failed, doubtful)
	}
}

// tokens returns the tokens in the credentials Secrets of all clusters.
func (b *bank) tokens() []string {
	b.t.Helper()
	var out []string
	for _, cluster := range clusterNames {
		secret := b.credentials(cluster)
		for key, value := range secret.Data {
			if strings.HasSuffix(key, ".token") {
				out = append(out, string(value))
			}
		}
	}
	return out
}

func (b *bank) credentials(cluster string) *corev1.Secret {
	b.t.Helper()
	return b.credentialsOf(cluster, b.settings.Name)
}

func (b *bank) credentialsOf(cluster, deployment string) *corev1.Secret {
	b.t.Helper()
	secret, err := b.sandbox.clients[cluster].CoreV1().Secrets(deployment).Get(b.t.Context(), regions.CredentialsName(deployment),
		metav1.GetOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	return secret
}

// kept returns the concatenated contents of all files that runs wrote on this machine.
func (b *bank) kept() string {
	b.t.Helper()
	var out strings.Builder
	err := filepath.WalkDir(filepath.Join(b.dir, "state"), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		out.Write(data)
		return err
	})
	if err != nil {
		b.t.Fatal(err)
	}
	return out.String()
}

// `apply` and `dns credentials` write tokens directly to the clusters' Secrets, and never to output, logs or journals.
func TestCredentials(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "tokens")
	b.write(func(*settings) {})
	b.putInside()
	said := map[string]result{"early": b.expect(1, "dns", "credentials")}
	said["plan"] = b.expect(0, "plan", "--output", "json")
	plan, err := planner.Decode([]byte(said["plan"].stdout))
	if err != nil {
		t.Fatal(err)
	}
	peers := 0
	for _, s := range plan.Steps {
		peers += len(s.Payload.Peers)
	}
	if peers != 6 {
		t.Errorf("%d credentials are planned, want 6", peers)
	}
	b.seesFromInside("--probe-image", "quorate.test/quorate:dev")
	said["apply"] = b.expect(0, "apply", "--auto-approve", "--output", "json", "--log-level", "debug")
	b.seesFromInside("--probe-image", "quorate.test/quorate:dev")
	b.seesFromInside("--probe-replicas")
	b.expect(0, "dns", "verify", "--from-clusters")
	before := b.tokens()
	if len(before) != 6 {
		t.Fatalf("%d tokens, want 6", len(before))
	}
	said["kept"] = b.expect(0, "dns", "credentials")
	said["kept as JSON"] = b.expect(0, "dns", "credentials", "--output", "json")
	said["issued"] = b.expect(0, "dns", "credentials", "--all", "--output", "json", "--log-level", "debug")
	said["status"] = b.quorate("status", "--output", "json")
	said["journals"] = result{stdout: b.kept()}
	if n := strings.Count(said["kept as JSON"].stdout, `"action": "kept"`); n != 6 {
		t.Errorf("%d of 6 credentials kept:\n%s", n, said["kept as JSON"].stdout)
	}
	if n := strings.Count(said["issued"].stdout, `"action": "issued"`); n != 6 {
		t.Errorf("%d of 6 credentials issued:\n%s", n, said["issued"].stdout)
	}
	if !slices.ContainsFunc(b.journals(), func(e journal.Entry) bool { return e.Kind == string(planner.KindCredentials) }) {
		t.Error("the journal does not mention the credentials")
	}
	for _, token := range append(before, b.tokens()...) {
		if len(token) < 200 {
			t.Fatalf("a token of %d bytes", len(token))
		}
		for name, r := range said {
			if shows(r.stdout+r.stderr, token) {
				t.Errorf("a token appears in the output of %q", name)
			}
		}
	}
}

// shows reports whether text contains a substantial part of a token, either verbatim or base64-encoded as in a Secret.
func shows(text, token string) bool {
	parts := strings.Split(token, ".")
	encoded := base64.StdEncoding.EncodeToString([]byte(token))
	// All tokens of an issuer share the JWT header, so only the claims and the signature are compared.
	return strings.Contains(text, parts[1][:60]) || strings.Contains(text, parts[2][:60]) ||
		strings.Contains(text, encoded[len(encoded)-80:])
}

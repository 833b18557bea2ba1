package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

// enableInClusterDNS edits the topology to run a DNS server in every cluster. The last byte of its Service IP must be unique in the
// sandbox. The guides use 53 and the next free addresses, as `quorate init` does.
func (d *testDeployment) enableInClusterDNS(lastByte byte) {
	d.t.Helper()
	data, err := os.ReadFile(d.topologyPath())
	if err != nil {
		d.t.Fatal(err)
	}
	text := strings.Replace(string(data), `publish: [{serve: {listen: "127.0.0.1:5300"}}]`,
		`publish: [{serve: {inCluster: {image: "quorate.test/quorate:dev", forwarder: "quorate.test/coredns:v1.15.0"}}}]`, 1)
	for i, cluster := range clusterNames {
		first, err := d.sandbox.clients[cluster].CoreV1().Services("default").Get(d.t.Context(), "kubernetes", metav1.GetOptions{})
		if err != nil {
			d.t.Fatal(err)
		}
		server := fmt.Sprintf("%s.%d", strings.TrimSuffix(first.Spec.ClusterIP, ".1"), lastByte)
		text = strings.Replace(text, "{name: "+cluster+", ", fmt.Sprintf("{name: %s, dnsServers: [%s], podCIDRs: [10.%d.0.0/16], ", cluster,
			server, 64+i), 1)
	}
	if err := os.WriteFile(d.topologyPath(), []byte(text), 0o600); err != nil {
		d.t.Fatal(err)
	}
}

// expectNetworkProbesPass runs preflight with probes from pods, and checks that the network and pod DNS checks pass.
func (d *testDeployment) expectNetworkProbesPass(probeFlags ...string) {
	d.t.Helper()
	failed, warnings := d.runPreflight(0, append([]string{"--mode", "preflight"}, probeFlags...)...)
	if slices.ContainsFunc(append(failed, warnings...), func(check string) bool {
		return strings.HasSuffix(check, "/network") || strings.HasSuffix(check, "/pod-dns")
	}) {
		d.t.Errorf("%v: %q failed, and %q is inconclusive", probeFlags, failed, warnings)
	}
}

// dnsServerTokens returns the tokens in the credentials Secrets of all clusters.
func (d *testDeployment) dnsServerTokens() []string {
	d.t.Helper()
	var out []string
	for _, cluster := range clusterNames {
		secret := d.credentialsSecret(cluster)
		for key, value := range secret.Data {
			if strings.HasSuffix(key, ".token") {
				out = append(out, string(value))
			}
		}
	}
	return out
}

func (d *testDeployment) credentialsSecret(cluster string) *corev1.Secret {
	d.t.Helper()
	return d.credentialsSecretOf(cluster, d.settings.Name)
}

func (d *testDeployment) credentialsSecretOf(cluster, deployment string) *corev1.Secret {
	d.t.Helper()
	secret, err := d.sandbox.clients[cluster].CoreV1().Secrets(deployment).Get(d.t.Context(), regions.CredentialsSecretName(deployment),
		metav1.GetOptions{})
	if err != nil {
		d.t.Fatal(err)
	}
	return secret
}

// parseCredentialActions converts the JSON output of `dns credentials` to sorted "cluster watched-cluster: action" lines.
func parseCredentialActions(t *testing.T, document string) []string {
	t.Helper()
	var output struct {
		Credentials []struct{ Cluster, Watches, Action string }
	}
	if err := json.Unmarshal([]byte(document), &output); err != nil {
		t.Fatalf("%v:\n%s", err, document)
	}
	var out []string
	for _, c := range output.Credentials {
		out = append(out, fmt.Sprintf("%s %s: %s", c.Cluster, c.Watches, c.Action))
	}
	slices.Sort(out)
	return out
}

// readStateDirFiles returns the concatenated contents of all files that runs wrote on this machine.
func (d *testDeployment) readStateDirFiles() string {
	d.t.Helper()
	var out strings.Builder
	err := filepath.WalkDir(filepath.Join(d.dir, "state"), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		out.Write(data)
		return err
	})
	if err != nil {
		d.t.Fatal(err)
	}
	return out.String()
}

// `apply` and `dns credentials` write tokens directly to the clusters' Secrets, and never to output, logs or journals.
func TestDNSTokensAreStoredOnlyInSecrets(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "tokens")
	d.writeTopology(func(*topologySettings) {})
	d.enableInClusterDNS(60)
	outputs := map[string]commandResult{"early": d.expectExit(1, "dns", "credentials")}
	outputs["plan"] = d.expectExit(0, "plan", "--output", "json")
	plan, err := planner.Decode([]byte(outputs["plan"].stdout))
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
	d.expectNetworkProbesPass("--probe-image", "quorate.test/quorate:dev")
	outputs["apply"] = d.expectExit(0, "apply", "--auto-approve", "--output", "json", "--log-level", "debug")
	d.expectNetworkProbesPass("--probe-image", "quorate.test/quorate:dev")
	d.expectNetworkProbesPass("--probe-replicas")
	d.expectExit(0, "dns", "verify", "--from-clusters")
	before := d.dnsServerTokens()
	if len(before) != 6 {
		t.Fatalf("%d tokens, want 6", len(before))
	}
	outputs["dry run"] = d.expectExit(0, subprocess.RunbookArgs(t, "stale-dns", "tokens renew --dry-run")...)
	outputs["kept"] = d.expectExit(0, subprocess.RunbookArgs(t, "stale-dns", "tokens renew")...)
	outputs["kept as JSON"] = d.expectExit(0, "dns", "credentials", "--output", "json")
	outputs["issued"] = d.expectExit(0, "dns", "credentials", "--all", "--output", "json", "--log-level", "debug")
	outputs["status"] = d.runQuorate("status", "--output", "json")
	outputs["journals"] = commandResult{stdout: d.readStateDirFiles()}
	countAction := func(output, action string) int {
		return strings.Count(strings.Join(parseCredentialActions(t, outputs[output].stdout), "\n"), ": "+action)
	}
	if n := countAction("kept as JSON", "kept"); n != 6 {
		t.Errorf("%d of 6 credentials kept:\n%s", n, outputs["kept as JSON"].stdout)
	}
	if n := countAction("issued", "issued"); n != 6 {
		t.Errorf("%d of 6 credentials issued:\n%s", n, outputs["issued"].stdout)
	}
	if !slices.ContainsFunc(d.journalEntries(), func(e journal.Entry) bool { return e.Kind == string(planner.KindCredentials) }) {
		t.Error("the journal does not mention the credentials")
	}
	for _, token := range append(before, d.dnsServerTokens()...) {
		if len(token) < 200 {
			t.Fatalf("a token of %d bytes", len(token))
		}
		for name, r := range outputs {
			if leaksToken(r.stdout+r.stderr, token) {
				t.Errorf("a token appears in the output of %q", name)
			}
		}
	}
}

// leaksToken reports whether text contains a substantial part of a token, either verbatim or base64-encoded as in a Secret.
func leaksToken(text, token string) bool {
	parts := strings.Split(token, ".")
	encoded := base64.StdEncoding.EncodeToString([]byte(token))
	// All tokens of an issuer share the JWT header, so only the claims and the signature are compared.
	return strings.Contains(text, parts[1][:60]) || strings.Contains(text, parts[2][:60]) ||
		strings.Contains(text, encoded[len(encoded)-80:])
}

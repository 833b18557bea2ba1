package e2e

import (
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// tokenMetadata is a token's entry in the annotation of the credentials Secret.
type tokenMetadata struct {
	Issued  time.Time `json:"issued"`
	Expires time.Time `json:"expires"`
	Account string    `json:"account"`
}

const tokenMetadataAnnotation = "quorate.dev/credentials"

// With only the permissions of its manifests, the DNS server replaces a token in its Secret soon after renewal is due. The new token
// alone gives access to the other cluster.
func TestInClusterDNSRenewsTokens(t *testing.T) {
	t.Parallel()
	in := newInClusterDNSServer(t, "renewal", 11)
	in.writeEndpointSlice("use1", "renewal-1", "10.245.0.7")
	in.issueCredentials("use1", "")
	now := time.Now()
	key := regions.CredentialsTokenKey("use1")
	before := in.storeCredentialsInSecret(map[string]tokenMetadata{"use1": {
		Issued: now.Add(-80 * 24 * time.Hour), Expires: now.Add(10 * 24 * time.Hour), Account: "uid",
	}})
	in.startServer()
	in.waitForAnswer("renewal-1.use1", "NOERROR [10.245.0.7]")
	var after *corev1.Secret
	for deadline := now.Add(30 * time.Second); time.Now().Before(deadline); sleepBetweenPolls(t.Context()) {
		if after = in.testDeployment.credentialsSecretOf("usw1", in.name); string(after.Data[key]) != before {
			break
		}
	}
	var metadata map[string]tokenMetadata
	if err := json.Unmarshal([]byte(after.Annotations[tokenMetadataAnnotation]), &metadata); err != nil {
		t.Fatal(err)
	}
	if string(after.Data[key]) == before || metadata["use1"].Issued.Before(now.Add(-time.Hour)) || metadata["use1"].Expires.Before(now) ||
		metadata["use1"].Account != "uid" {
		t.Fatalf("the token was not renewed: %+v", metadata)
	}
	// Simulate the kubelet updating the mounted Secret. After a restart, the server has only the new token.
	if err := os.WriteFile(filepath.Join(in.credentialsDir, key), after.Data[key], 0o600); err != nil {
		t.Fatal(err)
	}
	if err := in.process.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	in.process.Wait()
	in.startServer()
	in.writeEndpointSlice("use1", "renewal-1", "10.245.0.8")
	in.waitForAnswer("renewal-1.use1", "NOERROR [10.245.0.8]")
	for _, token := range []string{before, string(after.Data[key])} {
		if strings.Contains(in.process.Output(), strings.Split(token, ".")[2][:40]) {
			t.Error("a token is in the log")
		}
	}
}

// storeCredentialsInSecret copies the mounted credentials into the Secret of usw1, as an earlier run would have, and returns the token.
func (in *inClusterDNSServer) storeCredentialsInSecret(metadata map[string]tokenMetadata) string {
	in.t.Helper()
	encoded, err := json.Marshal(metadata)
	if err != nil {
		in.t.Fatal(err)
	}
	data := map[string]any{}
	var token []byte
	for _, name := range []string{regions.CredentialsKubeconfigKey, regions.CredentialsTokenKey("use1")} {
		if token, err = os.ReadFile(filepath.Join(in.credentialsDir, name)); err != nil {
			in.t.Fatal(err)
		}
		data[name] = base64.StdEncoding.EncodeToString(token)
	}
	clusters, err := kube.Open(in.sandbox.kubeconfig, map[string]string{"usw1": "usw1"}, kube.Options{Version: "test"})
	if err == nil {
		_, err = clusters["usw1"].Apply(in.t.Context(), map[string]any{
			"apiVersion": "v1", "kind": "Secret", "data": data, "metadata": map[string]any{
				"name": regions.CredentialsSecretName(in.name), "namespace": in.name,
				"annotations": map[string]any{tokenMetadataAnnotation: string(encoded)},
			},
		}, kube.ApplyOptions{Manager: kube.ManagerQuorate})
	}
	if err != nil {
		in.t.Fatal(err)
	}
	return string(token)
}

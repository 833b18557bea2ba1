//go:build soak

package e2e

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/retry"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/regions"
)

// After an outage in which every token has expired, the runbook's commands restore DNS updates and drains, without restarting a pod.
func TestRunbookRestoresDNSAndDrainsAfterAllTokensExpire(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "expired")
	relays := d.routeThroughRelays()
	d.enableInClusterDNS(64)
	withoutWebhook, err := os.ReadFile(d.topologyPath())
	assert.NilError(t, err)
	// With the default failure policy, only the webhook's admission lets an eviction through.
	withWebhook := string(withoutWebhook) + "  evictionWebhook: {image: \"quorate.test/quorate:dev\"}\n"
	assert.NilError(t, os.WriteFile(d.topologyPath(), []byte(withWebhook), 0o600))
	d.mustApply()
	d.waitForCoordinatedDrains()
	operator, servers := d.asUserWithApplyRole("expired-operator"), d.quorateServerPods()

	for _, relay := range relays {
		relay.setDown(true)
	}
	assert.Equal(t, d.expireAllTokens(), 12)
	d.waitForCondition("all DNS servers to use the expired tokens", func(context.Context) (bool, error) {
		for _, relay := range relays { // a watch outlives the token with which it started
			relay.setDown(true)
			relay.setDown(false)
		}
		time.Sleep(3 * time.Second)
		return d.countRejectedDNSWatchers() == 12, nil
	})
	d.replacePodAndAwaitNewIP("use1", "expired-1")
	d.expectExit(1, "dns", "verify")
	for _, cluster := range clusterNames {
		d.waitForCondition("a denial that names the remedy in "+cluster, func(ctx context.Context) (bool, error) {
			err := d.requestEviction(ctx, cluster, "expired-0")
			assert.Assert(t, apierrors.IsTooManyRequests(err), "%s: %v", cluster, err)
			return strings.Contains(err.Error(), "`quorate tokens renew`"), nil
		})
	}
	assert.Check(t, cmp.Contains(d.runQuorate(subprocess.RunbookArgs(t, "stale-dns", "status")...).stdout,
		"Run `quorate tokens renew"))
	operator.expectTokenActions(0, subprocess.RunbookArgs(t, "stale-dns", "tokens renew --dry-run"), map[string]int{
		"dns-server would be issued": 6, "eviction-webhook would be issued": 6,
	})

	relays["euw1"].setDown(true)
	operator.expectTokenActions(17, subprocess.RunbookArgs(t, "stale-dns", "tokens renew"), map[string]int{
		"dns-server issued": 2, "dns-server unreachable": 4, "eviction-webhook issued": 2, "eviction-webhook unreachable": 4,
	})
	relays["euw1"].setDown(false)
	operator.expectTokenActions(0, subprocess.RunbookArgs(t, "stale-dns", "tokens renew"), map[string]int{
		"dns-server issued": 4, "dns-server kept": 2, "eviction-webhook issued": 4, "eviction-webhook kept": 2,
	})
	d.expectExit(0, subprocess.RunbookArgs(t, "stale-dns", "dns verify --wait")...)
	d.waitForCoordinatedDrains()
	for _, cluster := range clusterNames {
		d.waitForCondition("the admission of an eviction in "+cluster, func(ctx context.Context) (bool, error) {
			if err := d.requestEviction(ctx, cluster, "expired-0"); !apierrors.IsTooManyRequests(err) {
				return true, err
			}
			return false, nil
		})
	}
	for _, cluster := range clusterNames {
		d.waitForPodReadiness(cluster, "expired-0", true)
	}
	d.expectExit(0, subprocess.RunbookArgs(t, "stale-dns", "dns verify --wait")...)
	status := d.expectExit(0, subprocess.RunbookArgs(t, "stale-dns", "status")...).stdout
	assert.Check(t, !strings.Contains(status, "quorate tokens renew"), status)
	assert.DeepEqual(t, d.quorateServerPods(), servers)
	d.expectEmptyPlan()

	// `dns credentials` renews every kind too. With a role from before the webhook was enabled, it succeeds as it did then.
	operator.expectTokenActions(0, []string{"dns", "credentials", "--all"}, map[string]int{
		"dns-server issued": 6, "eviction-webhook issued": 6,
	})
	assert.NilError(t, os.WriteFile(d.topologyPath(), withoutWebhook, 0o600))
	previous := d.asUserWithApplyRole("expired-previous")
	assert.NilError(t, os.WriteFile(d.topologyPath(), []byte(withWebhook), 0o600))
	onlyDNS := map[string]int{"dns-server issued": 6, "eviction-webhook forbidden": 6}
	assert.Check(t, cmp.Contains(previous.expectTokenActions(0, []string{"dns", "credentials", "--all"}, onlyDNS).stderr, "quorate rbac"))
	assert.Check(t, cmp.Contains(previous.expectTokenActions(1, []string{"tokens", "renew", "--all"}, onlyDNS).stderr, "quorate rbac"))
}

// expectTokenActions runs a command, and compares how many tokens it reports for each "kind action".
func (d *testDeployment) expectTokenActions(code int, args []string, want map[string]int) commandResult {
	d.t.Helper()
	var list view.TokenList
	result, got := d.runForJSON(&list, code, args...), map[string]int{}
	for _, token := range list.Tokens {
		got[string(token.Kind)+" "+string(token.Action)]++
	}
	assert.DeepEqual(d.t, got, want)
	d.t.Logf("quorate %s: %s", strings.Join(args, " "), result.stderr)
	return result
}

// asUserWithApplyRole returns the deployment for a user who has only what `quorate rbac --mode apply` prints for the current topology.
func (d *testDeployment) asUserWithApplyRole(user string) *testDeployment {
	d.t.Helper()
	for _, cluster := range clusterNames {
		roles := d.expectExit(0, "rbac", "--mode", "apply", "--user", user, "--cluster", cluster).stdout
		d.sandbox.kubectl(d.t, subprocess.WithCANamespace(roles), "--context", cluster, "apply", "-f", "-")
		d.waitForPermissions(cluster, user, true, regions.Permission{Verb: "list", Resource: "pods", Namespace: d.settings.Name},
			regions.Permission{Verb: "get", Resource: "namespaces", Name: "kube-system"})
	}
	config, err := clientcmd.LoadFromFile(d.kubeconfig)
	assert.NilError(d.t, err)
	for _, info := range config.AuthInfos {
		info.Impersonate = user
	}
	out := *d
	out.kubeconfig = filepath.Join(d.t.TempDir(), "kubeconfig")
	assert.NilError(d.t, clientcmd.WriteToFile(*config, out.kubeconfig))
	return &out
}

// quorateServerPods returns the restart count of each pod of a Deployment: the DNS servers and the webhooks.
func (d *testDeployment) quorateServerPods() map[types.UID]int32 {
	d.t.Helper()
	out := map[types.UID]int32{}
	for _, cluster := range clusterNames {
		pods, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).List(d.t.Context(),
			metav1.ListOptions{LabelSelector: "pod-template-hash"})
		assert.NilError(d.t, err)
		for _, pod := range pods.Items {
			for _, container := range pod.Status.ContainerStatuses {
				out[pod.UID] += container.RestartCount
			}
		}
	}
	assert.Equal(d.t, len(out), 4*len(clusterNames))
	return out
}

// countRejectedDNSWatchers returns how many pairs of a DNS server pod and another cluster have logged a 401.
func (d *testDeployment) countRejectedDNSWatchers() (count int) {
	d.t.Helper()
	for _, cluster := range clusterNames {
		pods := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name)
		list, err := pods.List(d.t.Context(),
			metav1.ListOptions{LabelSelector: "app.kubernetes.io/component=" + regions.DNSServerComponent})
		assert.NilError(d.t, err)
		for _, pod := range list.Items {
			log, err := pods.GetLogs(pod.Name, &corev1.PodLogOptions{Container: pod.Spec.Containers[0].Name}).DoRaw(d.t.Context())
			assert.NilError(d.t, err)
			for _, target := range clusterNames {
				if regexp.MustCompile(target + `\b.*Unauthorized`).Match(log) {
					count++
				}
			}
		}
	}
	return count
}

func (d *testDeployment) replacePodAndAwaitNewIP(cluster, name string) {
	d.t.Helper()
	pods := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name)
	before, err := pods.Get(d.t.Context(), name, metav1.GetOptions{})
	assert.NilError(d.t, err)
	assert.NilError(d.t, pods.Delete(d.t.Context(), name, metav1.DeleteOptions{}))
	d.waitForCondition("a new IP address for "+name, func(ctx context.Context) (bool, error) {
		pod, err := pods.Get(ctx, name, metav1.GetOptions{})
		return err == nil && pod.Status.PodIP != before.Status.PodIP && !isUnreadyOrTerminating(*pod), nil
	})
}

// expireAllTokens moves the tokens in all the deployment's Secrets into the past, whatever their kind, and returns their number.
func (d *testDeployment) expireAllTokens() (count int) {
	d.t.Helper()
	for _, cluster := range clusterNames {
		secrets := d.sandbox.clients[cluster].CoreV1().Secrets(d.settings.Name)
		list, err := secrets.List(d.t.Context(), metav1.ListOptions{})
		assert.NilError(d.t, err)
		for _, listed := range list.Items {
			if listed.Annotations[tokenMetadataAnnotation] == "" {
				continue
			}
			expired := 0
			assert.NilError(d.t, retry.RetryOnConflict(retry.DefaultRetry, func() error {
				secret, err := secrets.Get(d.t.Context(), listed.Name, metav1.GetOptions{})
				assert.NilError(d.t, err)
				expired = d.expireTokensIn(secret)
				_, err = secrets.Update(d.t.Context(), secret, metav1.UpdateOptions{})
				return err
			}))
			count += expired
		}
	}
	return count
}

func (d *testDeployment) expireTokensIn(secret *corev1.Secret) int {
	d.t.Helper()
	var metadata map[string]map[string]any
	assert.NilError(d.t, json.Unmarshal([]byte(secret.Annotations[tokenMetadataAnnotation]), &metadata))
	now := time.Now().Truncate(time.Second)
	issued, expires := now.Add(-25*time.Hour), now.Add(-time.Hour)
	for target, entry := range metadata {
		key := regions.CredentialsTokenKey(target)
		assert.Assert(d.t, d.isTokenValidIn(d.withValidity(secret.Data[key], target, issued, now.Add(time.Hour)), target),
			"only the expiry may make the token invalid")
		secret.Data[key], entry["issued"], entry["expires"] = d.withValidity(secret.Data[key], target, issued, expires), issued, expires
		assert.Assert(d.t, !d.isTokenValidIn(secret.Data[key], target))
	}
	encoded, err := json.Marshal(metadata)
	assert.NilError(d.t, err)
	secret.Annotations[tokenMetadataAnnotation] = string(encoded)
	return len(metadata)
}

func (d *testDeployment) withValidity(token []byte, cluster string, issued, expires time.Time) []byte {
	return subprocess.TokenWithValidity(d.t, d.sandbox.kubeconfig, token, cluster, issued, expires)
}

// apiServerRelay forwards TCP connections to an API server, so that one deployment of a shared sandbox can have an outage.
type apiServerRelay struct {
	mu     sync.Mutex
	isDown bool
	open   []net.Conn
}

// routeThroughRelays makes quorate, and therefore the pods of the other clusters, reach each API server through a relay.
func (d *testDeployment) routeThroughRelays() map[string]*apiServerRelay {
	d.t.Helper()
	config, err := (&clientcmd.ClientConfigLoadingRules{ExplicitPath: d.sandbox.kubeconfig}).Load()
	assert.NilError(d.t, err)
	relays := map[string]*apiServerRelay{}
	for _, cluster := range clusterNames {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		assert.NilError(d.t, err)
		relay, entry := &apiServerRelay{}, config.Clusters[config.Contexts[cluster].Cluster]
		d.t.Cleanup(func() { _ = listener.Close(); relay.setDown(true) })
		go relay.serve(listener, strings.TrimPrefix(entry.Server, "https://"))
		relays[cluster], entry.Server = relay, "https://"+listener.Addr().String()
	}
	d.kubeconfig = filepath.Join(d.t.TempDir(), "kubeconfig")
	assert.NilError(d.t, clientcmd.WriteToFile(*config, d.kubeconfig))
	return relays
}

func (r *apiServerRelay) serve(listener net.Listener, address string) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", address)
		if err != nil {
			_ = client.Close()
			continue
		}
		r.mu.Lock()
		r.open = append(r.open, client, server)
		r.closeConnectionsIfDown()
		r.mu.Unlock()
		go func() { _, _ = io.Copy(server, client); _ = server.Close() }()
		go func() { _, _ = io.Copy(client, server); _ = client.Close() }()
	}
}

func (r *apiServerRelay) setDown(isDown bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isDown = isDown
	r.closeConnectionsIfDown()
}

func (r *apiServerRelay) closeConnectionsIfDown() {
	if r.isDown {
		for _, conn := range r.open {
			_ = conn.Close()
		}
		r.open = nil
	}
}

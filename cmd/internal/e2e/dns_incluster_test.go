package e2e

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// inClusterDNSTopology runs a DNS server in each of two clusters.
const inClusterDNSTopology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: %[1]s}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.0
  storage: {size: 1Gi, className: standard}
  survive: {failure: none}
  tls: {mode: disabled}
  dns:
    zone: %[1]s.db.example.com
    publish: [{serve: {inCluster: {image: "quorate.test/quorate:dev", forwarder: "quorate.test/coredns:v1.15.0"}}}]
  regions:
    - name: us-west1
      clusters: [{name: usw1, replicas: 1, dnsServers: [%[2]s], podCIDRs: [10.244.0.0/16]}]
    - name: us-east1
      clusters: [{name: use1, replicas: 2, dnsServers: [%[3]s], podCIDRs: [10.245.0.0/16]}]
`

// inClusterDNSServer is the DNS server of cluster usw1. It runs as a local process with the permissions that its manifests grant.
type inClusterDNSServer struct {
	*testDeployment
	name           string
	lastOctet      byte // of the Service IPs
	credentialsDir string
	address        string
	healthAddress  string
	process        *subprocess.Process
}

// Real API servers accept the DNS server's manifests. With only the permissions that these grant, it serves its own cluster immediately,
// and the other cluster as soon as it has credentials.
func TestInClusterDNSWithManifestPermissions(t *testing.T) {
	t.Parallel()
	in := newInClusterDNSServer(t, "inside", 9)
	in.writeEndpointSlice("usw1", "inside-0", "10.244.0.7")
	in.writeEndpointSlice("use1", "inside-1", "10.245.0.7")
	in.startServer()
	in.waitForAnswer("inside-0.usw1", "NOERROR [10.244.0.7]")
	in.waitForAnswer("inside-1.use1", "SERVFAIL []")
	in.waitForReadyzResponse("200 ok")
	in.issueCredentials("use1", "")
	in.waitForAnswer("inside-1.use1", "NOERROR [10.245.0.7]")
	in.writeEndpointSlice("use1", "inside-1", "10.245.0.8")
	in.waitForAnswer("inside-1.use1", "NOERROR [10.245.0.8]")
	in.waitForAnswer("join-0", "NOERROR [10.244.0.7]")
	in.createStateConfigMap("use1", `{"slots": ["use1/inside-1", "usw1/inside-0", "use1/inside-0", "usw1/inside-0", "use1/inside-1"]}`)
	in.waitForAnswer("join-0", "NOERROR [10.245.0.8]")
	in.expectLeastPrivilege("use1")
}

// newInClusterDNSServer applies the manifests in both clusters, but issues no cross-cluster credentials yet.
func newInClusterDNSServer(t *testing.T, name string, lastOctet byte) *inClusterDNSServer {
	in := &inClusterDNSServer{name: name, lastOctet: lastOctet, testDeployment: &testDeployment{t: t, sandbox: sharedSandbox(t,
		"gate-on"), dir: t.TempDir()}}
	in.credentialsDir = filepath.Join(in.dir, "credentials")
	text := fmt.Sprintf(inClusterDNSTopology, name, in.staticServiceIP("usw1"), in.staticServiceIP("use1"))
	if err := os.WriteFile(in.topologyPath(), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, cluster := range []string{"usw1", "use1"} {
		in.applyServerManifests(cluster)
		in.scaleDeploymentToZero(cluster)
	}
	return in
}

// scaleDeploymentToZero ensures that the test's process is the only DNS server.
func (in *inClusterDNSServer) scaleDeploymentToZero(cluster string) {
	in.t.Helper()
	_, err := in.sandbox.clients[cluster].AppsV1().Deployments(in.name).Patch(in.t.Context(), regions.DNSServerName(in.name),
		types.MergePatchType, []byte(`{"spec": {"replicas": 0}}`), metav1.PatchOptions{})
	if err != nil {
		in.t.Fatal(err)
	}
}

// staticServiceIP returns the address in the cluster's Service CIDR that ends in lastOctet.
func (in *inClusterDNSServer) staticServiceIP(cluster string) string {
	in.t.Helper()
	api, err := in.sandbox.clients[cluster].CoreV1().Services("default").Get(in.t.Context(), "kubernetes", metav1.GetOptions{})
	if err != nil {
		in.t.Fatal(err)
	}
	ip := net.ParseIP(api.Spec.ClusterIP).To4()
	return net.IPv4(ip[0], ip[1], ip[2], in.lastOctet).String() // the low end of the range is reserved for static addresses (KEP-3070)
}

// applyServerManifests applies the output of `dns serve --manifests`, and checks that applying it again would change nothing.
func (in *inClusterDNSServer) applyServerManifests(cluster string) {
	in.t.Helper()
	clusters, err := kube.Open(in.sandbox.kubeconfig, map[string]string{cluster: cluster}, kube.Options{Version: "test"})
	if err != nil {
		in.t.Fatal(err)
	}
	namespace := map[string]any{"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": in.name}}
	if _, err := clusters[cluster].EnsureNamespace(in.t.Context(), namespace); err != nil {
		in.t.Fatal(err)
	}
	objects, err := build.Objects([]byte(in.expectExit(0, "dns", "serve", "--manifests", "--cluster", cluster).stdout))
	if err != nil {
		in.t.Fatal(err)
	}
	for _, object := range objects {
		if _, err := clusters[cluster].Apply(in.t.Context(), object, kube.ApplyOptions{Manager: kube.ManagerQuorate}); err != nil {
			in.t.Fatal(err)
		}
	}
	differences, err := clusters[cluster].Compare(in.t.Context(), kube.Scope{Deployment: in.name, Namespace: in.name}, objects)
	if err != nil {
		in.t.Fatal(err)
	}
	for _, o := range differences {
		delete(o.Live, "metadata") // resourceVersion and similar fields differ
		delete(o.After, "metadata")
		if len(o.Conflicts)+len(o.Shared) > 0 || o.Rejected != "" || !reflect.DeepEqual(o.Live, o.After) {
			in.t.Errorf("%s: an applied object would be applied again: %+v", cluster, o)
		}
	}
}

// writeEndpointSlice makes one pod the only endpoint of the headless Service.
func (in *inClusterDNSServer) writeEndpointSlice(cluster, pod, ip string) {
	in.t.Helper()
	api := in.sandbox.clients[cluster].DiscoveryV1().EndpointSlices(in.name)
	slice := &discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Name: "by-hand", Labels: map[string]string{discoveryv1.LabelServiceName: in.name}},
		AddressType: discoveryv1.AddressTypeIPv4,
		Endpoints: []discoveryv1.Endpoint{{
			Addresses: []string{ip}, Hostname: &pod, TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: pod, UID: "uid-1"},
		}},
	}
	_, err := api.Create(in.t.Context(), slice, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		_, err = api.Update(in.t.Context(), slice, metav1.UpdateOptions{})
	}
	if err != nil {
		in.t.Fatal(err)
	}
}

// createStateConfigMap writes only the key that the DNS server reads.
func (in *inClusterDNSServer) createStateConfigMap(cluster, database string) {
	in.t.Helper()
	config := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Name: regions.StateConfigMapName(in.name)}, Data: map[string]string{"database.json": database},
	}
	if _, err := in.sandbox.clients[cluster].CoreV1().ConfigMaps(in.name).Create(in.t.Context(), config,
		metav1.CreateOptions{}); err != nil {
		in.t.Fatal(err)
	}
}

// dnsServerKubeconfig returns a kubeconfig for one cluster, with a token of the DNS server's ServiceAccount.
func (in *inClusterDNSServer) dnsServerKubeconfig(cluster, tokenFile string) *clientcmdapi.Config {
	in.t.Helper()
	return in.serviceAccountKubeconfig(regions.DNSServerName(in.name), cluster, tokenFile)
}

// serviceAccountKubeconfig returns a kubeconfig for one cluster, and writes the account's token to tokenFile.
func (in *inClusterDNSServer) serviceAccountKubeconfig(account, cluster, tokenFile string) *clientcmdapi.Config {
	in.t.Helper()
	all, err := clientcmd.LoadFromFile(in.sandbox.kubeconfig)
	if err != nil {
		in.t.Fatal(err)
	}
	request := &authenticationv1.TokenRequest{}
	accounts := in.sandbox.clients[cluster].CoreV1().ServiceAccounts(in.name)
	token, err := accounts.CreateToken(in.t.Context(), account, request, metav1.CreateOptions{})
	if err != nil {
		in.t.Fatal(err)
	}
	if err := os.WriteFile(tokenFile, []byte(token.Status.Token), 0o600); err != nil {
		in.t.Fatal(err)
	}
	out := clientcmdapi.NewConfig()
	server := all.Clusters[all.Contexts[cluster].Cluster]
	if server.CertificateAuthorityData == nil {
		if server.CertificateAuthorityData, err = os.ReadFile(server.CertificateAuthority); err != nil {
			in.t.Fatal(err)
		}
		server.CertificateAuthority = ""
	}
	out.Clusters[cluster] = server
	out.AuthInfos[cluster] = &clientcmdapi.AuthInfo{TokenFile: tokenFile}
	out.Contexts[cluster] = &clientcmdapi.Context{Cluster: cluster, AuthInfo: cluster}
	return out
}

// startServer starts the DNS server of usw1. A kubeconfig with its token replaces the in-cluster configuration.
func (in *inClusterDNSServer) startServer() {
	in.t.Helper()
	own := filepath.Join(in.dir, "own.kubeconfig")
	if err := clientcmd.WriteToFile(*in.serviceAccountKubeconfig(regions.DNSServerPodAccount(in.name), "usw1", filepath.Join(in.dir,
		"own.token")),
		own); err != nil {
		in.t.Fatal(err)
	}
	in.healthAddress = servers.FreeAddress(in.t)
	cmd := exec.CommandContext(in.t.Context(), testEnv.quorate, "dns", "serve", "--in-cluster", "usw1", "-f", in.topologyPath(),
		"--kubeconfig", own,
		"--credentials", in.credentialsDir, "--listen", "127.0.0.1:0", "--health", in.healthAddress, "--service", in.name+"="+in.name,
		"--log-level", "info")
	cmd.Env = append(os.Environ(), "HTTP2_READ_IDLE_TIMEOUT_SECONDS=5", "HTTP2_PING_TIMEOUT_SECONDS=5") // as in the manifests
	process := subprocess.Start(in.t, cmd)
	in.process = process
	in.address = process.WaitForSubmatch(in.t, regexp.MustCompile(`serving \S+ at (\S+) `))
	in.t.Cleanup(func() {
		if in.t.Failed() {
			in.t.Log(process.Output())
		}
	})
}

// issueCredentials writes credentials for a cluster to the Secret's mount path. A non-empty server overrides the API server's URL.
func (in *inClusterDNSServer) issueCredentials(cluster, server string) {
	in.t.Helper()
	if err := os.MkdirAll(in.credentialsDir, 0o700); err != nil {
		in.t.Fatal(err)
	}
	config := in.dnsServerKubeconfig(cluster, filepath.Join(in.credentialsDir, regions.CredentialsTokenKey(cluster)))
	if server != "" {
		config.Clusters[cluster].Server = server
	}
	if err := clientcmd.WriteToFile(*config, filepath.Join(in.credentialsDir, regions.CredentialsKubeconfigKey)); err != nil {
		in.t.Fatal(err)
	}
}

// waitForAnswer waits until the response code and addresses for name equal want.
func (in *inClusterDNSServer) waitForAnswer(name, want string) {
	in.t.Helper()
	ctx, cancel := context.WithTimeout(in.t.Context(), waitTimeout)
	defer cancel()
	var got string
	for ctx.Err() == nil {
		answer, err := query.Client{}.LookupAddresses(ctx, in.address, name+"."+in.name+".db.example.com.")
		if err != nil {
			in.t.Fatal(err)
		}
		if got = fmt.Sprint(answer.Rcode, " ", answer.Addresses); got == want {
			return
		}
		sleepBetweenPolls(ctx)
	}
	in.t.Fatalf("%s resolves to %s, want %s", name, got, want)
}

func (in *inClusterDNSServer) waitForReadyzResponse(want string) {
	in.t.Helper()
	ctx, cancel := context.WithTimeout(in.t.Context(), waitTimeout)
	defer cancel()
	var got string
	for ctx.Err() == nil {
		if got = in.getReadyz(ctx); got == want {
			return
		}
		sleepBetweenPolls(ctx)
	}
	in.t.Fatalf("/readyz returns %q, want %q", got, want)
}

func (in *inClusterDNSServer) getReadyz(ctx context.Context) string {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+in.healthAddress+"/readyz", nil)
	if err != nil {
		in.t.Fatal(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	body := make([]byte, 200)
	n, _ := response.Body.Read(body)
	return fmt.Sprint(response.StatusCode, " ", strings.TrimSpace(string(body[:n])))
}

func sleepBetweenPolls(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(20 * time.Millisecond):
	}
}

// expectLeastPrivilege checks that the token cannot read Secrets, pods, other ConfigMaps or other namespaces.
func (in *inClusterDNSServer) expectLeastPrivilege(cluster string) {
	in.t.Helper()
	config, err := clientcmd.NewDefaultClientConfig(*in.dnsServerKubeconfig(cluster, filepath.Join(in.dir, "probe.token")),
		&clientcmd.ConfigOverrides{CurrentContext: cluster}).ClientConfig()
	if err != nil {
		in.t.Fatal(err)
	}
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		in.t.Fatal(err)
	}
	ctx := in.t.Context()
	_, secrets := client.CoreV1().Secrets(in.name).List(ctx, metav1.ListOptions{})
	_, other := client.CoreV1().ConfigMaps(in.name).Get(ctx, "kube-root-ca.crt", metav1.GetOptions{})
	_, elsewhere := client.DiscoveryV1().EndpointSlices("default").List(ctx, metav1.ListOptions{})
	_, pods := client.CoreV1().Pods(in.name).List(ctx, metav1.ListOptions{})
	for what, err := range map[string]error{"Secrets": secrets, "another ConfigMap": other, "another namespace": elsewhere, "Pods": pods} {
		if !apierrors.IsForbidden(err) {
			in.t.Errorf("%s: got %v, want it forbidden", what, err)
		}
	}
}

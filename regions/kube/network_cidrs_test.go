package kube

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/regions/addresses"
)

func TestPodAddresses(t *testing.T) {
	t.Parallel()
	pod := func(namespace, name string, change func(*corev1.Pod)) corev1.Pod {
		p := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
		change(&p)
		return p
	}
	withIPs := func(ips ...string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			for _, ip := range ips {
				p.Status.PodIPs = append(p.Status.PodIPs, corev1.PodIP{IP: ip})
			}
		}
	}
	withCommand := func(words ...string) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			withIPs("10.0.0.9")(p)
			p.Spec.HostNetwork, p.Spec.Containers = true, []corev1.Container{{Command: words}}
		}
	}
	got := podAddresses([]corev1.Node{{Spec: corev1.NodeSpec{PodCIDR: "10.4.0.0/24"}}}, []corev1.Pod{
		pod("shop", "b", withIPs("10.4.0.7", "fd00::7")), pod("shop", "a", withIPs("10.4.0.2")), pod("shop", "waits", withIPs()),
		pod("shop", "over", func(p *corev1.Pod) { withIPs("10.4.0.3")(p); p.Status.Phase = corev1.PodSucceeded }),
		// As GCE starts it (kubernetes, cluster/gce/manifests/kube-proxy.manifest).
		pod("kube-system", "kube-proxy-gke-a", withCommand("/bin/sh", "-c", "exec kube-proxy --cluster-cidr=10.4.0.0/14 --v=2 1>>/x")),
		pod("kube-system", "kube-controller-manager-a", withCommand("kube-controller-manager", "--cluster-cidr=10.4.0.0/14,fd00::/56")),
		pod("shop", "kube-proxy-not", withCommand("kube-proxy", "--cluster-cidr=10.99.0.0/16")),
	})
	if want := "{[10.4.0.2 10.4.0.7 fd00::7] [10.4.0.0/24] [10.4.0.0/14 fd00::/56]}"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

// readFakeServiceAddresses calls ServiceAddresses on a fake API server. dryRun handles the dry-run creation of Services.
func readFakeServiceAddresses(t *testing.T, answers map[string]any, dryRun http.HandlerFunc) addresses.Services {
	t.Helper()
	reads := &cannedAPIServer{responses: answers}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodGet:
			reads.ServeHTTP(w, r)
		case r.Method == http.MethodPost && r.URL.Query().Get("dryRun") == metav1.DryRunAll:
			dryRun(w, r)
		default:
			t.Errorf("%s %s would change something", r.Method, r.URL)
		}
	}))
	t.Cleanup(server.Close)
	config := clientcmdapi.NewConfig()
	config.Clusters["c"] = &clientcmdapi.Cluster{Server: server.URL}
	config.AuthInfos["u"] = &clientcmdapi.AuthInfo{}
	config.Contexts["prod"] = &clientcmdapi.Context{Cluster: "c", AuthInfo: "u"}
	got, err := mustOpenProdContext(t, config).ServiceAddresses(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func newService(namespace, name string, ips ...string) corev1.Service {
	return corev1.Service{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"}, ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec: corev1.ServiceSpec{ClusterIP: ips[0], ClusterIPs: ips},
	}
}

func newServiceList(items ...corev1.Service) corev1.ServiceList {
	return corev1.ServiceList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ServiceList"}, Items: items}
}

// writeInvalidStatus responds as the API server does to a cluster IP that is out of range (kubernetes, ipallocator.ErrNotInRange).
func writeInvalidStatus(w http.ResponseWriter, message string, code int32) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(int(code))
	_ = json.NewEncoder(w).Encode(metav1.Status{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}, Status: "Failure", Reason: metav1.StatusReasonInvalid, Code: code,
		Message: message,
	})
}

func TestServiceAddresses(t *testing.T) {
	t.Parallel()
	apiService, dns := newService("default", "kubernetes", "10.96.0.1"), newService("kube-system", "kube-dns", "10.96.0.10")
	cidr := func(name string, cidrs ...string) networkingv1.ServiceCIDR {
		return networkingv1.ServiceCIDR{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: networkingv1.ServiceCIDRSpec{CIDRs: cidrs}}
	}
	const services, cidrs = "/api/v1/services", "/apis/networking.k8s.io/v1/servicecidrs"
	older := func(w http.ResponseWriter, _ *http.Request) {
		writeInvalidStatus(w, "spec.clusterIPs: Invalid value: failed to allocate IP 192.0.2.1: the provided IP (192.0.2.1) is not in "+
			"the valid "+
			"range. The range of valid IPs is 10.96.0.0/12", http.StatusUnprocessableEntity)
	}
	forbidden := func(w http.ResponseWriter, _ *http.Request) { writeInvalidStatus(w, "no", http.StatusForbidden) }
	for name, test := range map[string]struct {
		answers map[string]any
		dryRun  http.HandlerFunc
		want    string
	}{
		"Kubernetes 1.33": {map[string]any{
			services: newServiceList(apiService, dns, newService("a", "headless", "None")),
			cidrs: networkingv1.ServiceCIDRList{
				TypeMeta: metav1.TypeMeta{APIVersion: "networking.k8s.io/v1", Kind: "ServiceCIDRList"},
				Items:    []networkingv1.ServiceCIDR{cidr("added", "10.9.0.0/24"), cidr("kubernetes", "fd00:96::/112", "10.96.0.0/16")},
			},
		}, nil, "[fd00:96::/112 10.96.0.0/16 10.9.0.0/24] false 2 false"},
		"older, by a dry run": {map[string]any{services: newServiceList(apiService, dns)}, older, "[10.96.0.0/12] false 2 false"},
		"older, without dry-run permission": {
			map[string]any{
				services: newServiceList(apiService, dns, newService("a", "b", "10.100.3.4")),
				"/api/v1/namespaces/default/services/kubernetes": apiService,
			}, forbidden, "[10.96.0.0/13] true 3 false",
		},
		"nothing but the API server's own": {
			map[string]any{"/api/v1/namespaces/default/services/kubernetes": apiService}, forbidden, "[10.96.0.0/28] true 1 true",
		},
		"nothing at all": {nil, forbidden, "[] false 0 true"},
	} {
		got := readFakeServiceAddresses(t, test.answers, test.dryRun)
		if summary := fmt.Sprint(got.Ranges, got.Assumed, len(got.Taken), got.NotListed); summary != test.want {
			t.Errorf("%s: got %s, want %s", name, summary, test.want)
		}
	}
}

//go:build soak

package containers

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	dummyReplicasPerCluster = 2
)

const dummyAppManifests = `apiVersion: v1
kind: Service
metadata: {name: beacon}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: beacon}
  ports: [{name: none, port: 9, protocol: TCP}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: beacon}
spec:
  serviceName: beacon
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: beacon}}
  template:
    metadata: {labels: {app: beacon}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - name: beacon
          image: quorate.test/beacon:test
`

const dummyAppTopology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: beacon}
spec:
  profile: generic
  base: ./base
  dns:
    zone: beacon.db.example.com
    ttl: 5s
    publish:
      - serve: {inCluster: {image: "quorate.test/quorate:test", forwarder: "quorate.test/coredns:v1.15.0"}}
  rollout: {timeout: 5m}
  locality: {zone: none}
  regions:
%s`

// Whenever a pod gets a new IP, its name resolves to that IP in pods of all clusters.
func TestDNSRecordsFollowPodIPs(t *testing.T) {
	t.Parallel()
	d := newEtcdDeployment(t, "beacon")
	d.writeDummyAppTopology()
	d.mustApply()
	d.expectEmptyPlan()
	d.checkDNSVerifyFromClusters()
	d.startDNSObserverPods()
	for ordinal := range dummyReplicasPerCluster { // replace every pod, one per cluster at a time
		d.deletePodsAndWaitForNewRecords(fmt.Sprintf("beacon-%d", ordinal))
	}
	d.checkDestroyLeavesNothing()
}

// checkDestroyLeavesNothing also covers the objects of the in-cluster DNS servers.
func (d *etcdDeployment) checkDestroyLeavesNothing() {
	d.t.Helper()
	d.expectExit(0, "destroy", "--delete-data", d.settings.Name, "--auto-approve")
	for _, cluster := range clusterNames {
		r := d.sandbox.kubectl(d.t, cluster, "get", "-n", d.settings.Name, "-o", "name",
			"statefulsets,deployments,services,serviceaccounts,roles,rolebindings,secrets,configmaps,networkpolicies,"+
				"poddisruptionbudgets,leases,persistentvolumeclaims")
		for line := range strings.Lines(r.Stdout) {
			if name := strings.TrimSpace(line); r.Code != 0 || name != "configmap/kube-root-ca.crt" && name != "serviceaccount/default" {
				d.t.Errorf("%s still has %s%s", cluster, name, r.Stderr)
			}
		}
	}
}

// checkDNSVerifyFromClusters checks that every name resolves correctly, both with nslookup in a replica of each cluster and at the
// in-cluster DNS servers.
func (d *etcdDeployment) checkDNSVerifyFromClusters() {
	d.t.Helper()
	r := d.expectExit(0, "dns", "verify", "--from-clusters", "--wait", "2m", "--output", "json")
	var doc struct {
		Right bool `json:"right"`
		Rows  []struct {
			From  string                                `json:"from"`
			Cells map[string]struct{ Right, Asked int } `json:"cells"`
		} `json:"rows"`
	}
	if err := json.Unmarshal([]byte(r.Stdout), &doc); err != nil {
		d.t.Fatal(err)
	}
	if !doc.Right || len(doc.Rows) != 2*len(clusterNames) {
		d.t.Errorf("the matrix:\n%s", r.Stdout)
	}
	for _, row := range doc.Rows {
		for _, cluster := range clusterNames {
			if cell := row.Cells[cluster]; cell.Asked != dummyReplicasPerCluster+1 || cell.Right != cell.Asked {
				d.t.Errorf("%s of %s: %+v", row.From, cluster, cell)
			}
		}
	}
	d.t.Logf("queried from inside:\n%s", d.expectExit(0, "dns", "verify", "--from-clusters", "--wait", "2m").Stdout)
}

// writeDummyAppTopology replaces the etcd topology with one of minimal pods.
func (d *etcdDeployment) writeDummyAppTopology() {
	d.t.Helper()
	var regions strings.Builder
	for _, c := range d.settings.Clusters {
		fmt.Fprintf(&regions, "    - name: %s\n      clusters: [{name: %s, replicas: %d, dnsServers: [%s], podCIDRs: [%q]}]\n",
			c.Region, c.Name, dummyReplicasPerCluster, c.DNSServer, c.PodCIDR)
	}
	base := filepath.Join(d.dir, "base")
	if err := os.Mkdir(base, 0o700); err != nil {
		d.t.Fatal(err)
	}
	for file, text := range map[string]string{
		d.topologyPath():                          fmt.Sprintf(dummyAppTopology, regions.String()),
		filepath.Join(base, "beacon.yaml"):        dummyAppManifests,
		filepath.Join(base, "kustomization.yaml"): "resources: [beacon.yaml]\n",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			d.t.Fatal(err)
		}
	}
}

type observedDNSAnswer struct {
	Name      string   `json:"name"`
	Addresses []string `json:"addresses"`
}

// startDNSObserverPods starts a pod in every cluster that continuously resolves all replica names through its dnsConfig, as a replica
// would.
func (d *etcdDeployment) startDNSObserverPods() {
	d.t.Helper()
	var names []string
	for _, cluster := range clusterNames {
		for n := range dummyReplicasPerCluster {
			names = append(names, fmt.Sprintf("beacon-%d.%s.beacon.db.example.com", n, cluster))
		}
	}
	for _, c := range d.settings.Clusters {
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: "observer", Namespace: d.settings.Name},
			Spec: corev1.PodSpec{
				DNSPolicy: corev1.DNSNone, DNSConfig: &corev1.PodDNSConfig{Nameservers: []string{c.DNSServer}},
				TerminationGracePeriodSeconds: new(int64),
				Containers: []corev1.Container{{
					Name: "observer", Image: "quorate.test/sandbox:test",
					Args: append([]string{"witness", "names", "--every", "250ms"}, names...),
					Env:  []corev1.EnvVar{{Name: "HOME", Value: "/tmp"}},
				}},
			},
		}
		if _, err := d.sandbox.clients[c.Name].CoreV1().Pods(pod.Namespace).Create(d.t.Context(), pod, metav1.CreateOptions{}); err != nil {
			d.t.Fatal(err)
		}
	}
	d.t.Cleanup(func() { // the constant queries would slow down other tests
		for _, cluster := range clusterNames {
			if err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).Delete(context.Background(), "observer",
				metav1.DeleteOptions{}); err != nil {
				d.t.Error(err)
			}
		}
	})
	eventually(d.t, "the observers resolve every name", func() string {
		if got, want := len(d.latestObservedAddresses()), len(names)*len(clusterNames); got < want {
			return fmt.Sprintf("%d of %d", got, want)
		}
		return ""
	})
}

func (d *etcdDeployment) readObserverAnswers(cluster string) []observedDNSAnswer {
	d.t.Helper()
	text, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).GetLogs("observer", &corev1.PodLogOptions{}).DoRaw(d.t.Context())
	if err != nil {
		return nil // the container is not running yet
	}
	var all []observedDNSAnswer
	for line := range bytes.Lines(text) {
		var a observedDNSAnswer
		if err := json.Unmarshal(line, &a); err != nil {
			d.t.Fatalf("observer of %s: %v: %s", cluster, err, line)
		}
		all = append(all, a)
	}
	return all
}

// deletePodsAndWaitForNewRecords deletes the named pod in each cluster, and waits until every observer resolves it to a new address.
func (d *etcdDeployment) deletePodsAndWaitForNewRecords(pod string) {
	d.t.Helper()
	before := d.latestObservedAddresses()
	for _, cluster := range clusterNames {
		if err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).Delete(d.t.Context(), pod, metav1.DeleteOptions{}); err != nil {
			d.t.Fatal(err)
		}
	}
	eventually(d.t, "every observer sees "+pod+" at a new address", func() string {
		var stale []string
		for key, address := range d.latestObservedAddresses() {
			if strings.Contains(key, " "+pod+".") && (address == "" || address == before[key]) {
				stale = append(stale, key+" is at "+address)
			}
		}
		slices.Sort(stale)
		return strings.Join(stale, ", ")
	})
}

// latestObservedAddresses returns each observer's latest answer for each name.
func (d *etcdDeployment) latestObservedAddresses() map[string]string {
	d.t.Helper()
	newest := map[string]string{}
	for _, cluster := range clusterNames {
		for _, a := range d.readObserverAnswers(cluster) {
			newest[cluster+": "+a.Name] = strings.Join(a.Addresses, " ")
		}
	}
	return newest
}

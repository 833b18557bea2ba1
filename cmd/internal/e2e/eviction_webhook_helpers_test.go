package e2e

import (
	"context"
	"os"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions/drains"
)

// enableEvictionWebhook adds spec.evictionWebhook to a topology file that ends with its spec. The sandbox runs the real command in each
// of the webhook's pods.
func (d *testDeployment) enableEvictionWebhook(failurePolicy string) {
	d.t.Helper()
	data, err := os.ReadFile(d.topologyPath())
	if err != nil {
		d.t.Fatal(err)
	}
	data = append(data, "  evictionWebhook: {image: \"quorate.test/quorate:dev\", failurePolicy: "+failurePolicy+"}\n"...)
	if err := os.WriteFile(d.topologyPath(), data, 0o600); err != nil {
		d.t.Fatal(err)
	}
}

// requestEviction sends one request to the Eviction API. A denial by the webhook is a 429 error.
func (d *testDeployment) requestEviction(ctx context.Context, cluster, pod string) error {
	return d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).EvictV1(ctx, &policyv1.Eviction{
		ObjectMeta: metav1.ObjectMeta{Namespace: d.settings.Name, Name: pod},
	})
}

// waitForCoordinatedDrains waits until status reports that each cluster's API server calls its webhook, which can read all clusters.
func (d *testDeployment) waitForCoordinatedDrains() {
	d.t.Helper()
	d.waitForCondition("coordinated drains in all clusters", func(context.Context) (bool, error) {
		var status struct {
			Clusters []struct{ Drains drains.Health }
		}
		d.runForJSON(&status, 0, "status", "--timeout", "30s")
		coordinated := 0
		for _, c := range status.Clusters {
			if c.Drains.State == drains.Coordinated {
				coordinated++
			}
		}
		return coordinated == len(clusterNames), nil
	})
}

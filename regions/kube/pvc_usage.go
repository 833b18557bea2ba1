package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// ErrKubeletsDenied means that the credentials lack the permission to query kubelets.
var ErrKubeletsDenied = errors.New("no permission to query kubelets (nodes/proxy)")

// maxStatsSummaryBytes limits a kubelet's response, which is about 1 MB for a node with 250 pods.
const maxStatsSummaryBytes = 8 << 20

// kubeletClient queries kubelets through the API server's node proxy.
type kubeletClient struct{ *connection }

// kubeletStatsSummary is a subset of k8s.io/kubelet/pkg/apis/stats/v1alpha1.Summary.
type kubeletStatsSummary struct {
	Pods []struct {
		Volume []struct {
			CapacityBytes, AvailableBytes *int64
			PvcRef                        struct{ Name, Namespace string }
		}
	}
}

// VolumeUse returns the usage of a namespace's volumes on a node, by PVC name. It omits volumes that are not mounted or whose driver
// reports no statistics. It requires get on nodes/proxy, which no mode of `quorate rbac` grants.
func (k kubeletClient) VolumeUse(ctx context.Context, node, namespace string) (map[string]regions.VolumeUse, error) {
	var stats kubeletStatsSummary
	if err := k.getStatsSummary(ctx, node, &stats); err != nil {
		return nil, err
	}
	out := map[string]regions.VolumeUse{}
	for _, pod := range stats.Pods {
		for _, v := range pod.Volume {
			if v.PvcRef.Namespace == namespace && v.CapacityBytes != nil && v.AvailableBytes != nil {
				out[v.PvcRef.Name] = regions.VolumeUse{Capacity: *v.CapacityBytes, Available: *v.AvailableBytes}
			}
		}
	}
	return out, nil
}

// getStatsSummary bypasses client-go, because the response comes from a node and is not trusted. client-go would retry, read an unbounded
// error body, and follow redirects with our credentials.
func (k kubeletClient) getStatsSummary(ctx context.Context, node string, into *kubeletStatsSummary) error {
	ctx, cancel := context.WithTimeout(ctx, k.timeout)
	defer cancel()
	proxyRequest := k.clientset.CoreV1().RESTClient().Get().Resource("nodes").Name(node).SubResource("proxy").Suffix("stats", "summary")
	if err := proxyRequest.Error(); err != nil {
		return fmt.Errorf("cannot query the kubelet on node %s: %w", texts.SafeValue(node), err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, proxyRequest.URL().String(), http.NoBody)
	if err != nil {
		return fmt.Errorf("cannot query the kubelet: %w", err)
	}
	client := *k.http
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	response, err := client.Do(request)
	if err != nil {
		return fmt.Errorf("the kubelet is unreachable: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	switch response.StatusCode {
	case http.StatusOK:
	case http.StatusForbidden:
		return ErrKubeletsDenied
	default:
		body, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10)) // a partial body is enough for the log
		k.log.DebugContext(ctx, "the kubelet returned no volume statistics", "node", node, "answer", string(body))
		return fmt.Errorf("the kubelet returned no volume statistics (HTTP status %d)", response.StatusCode)
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxStatsSummaryBytes)).Decode(into); err != nil {
		return fmt.Errorf("the kubelet's response is invalid or larger than %d MiB: %w", maxStatsSummaryBytes>>20, err)
	}
	return nil
}

package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"quorate.dev/quorate/regions"
)

// ErrKubeletsDenied says that these credentials may not ask a kubelet.
var ErrKubeletsDenied = errors.New("no permission to query kubelets (nodes/proxy)")

// mostSummary is how many bytes of a kubelet's answer are read. That of a node with 250 pods has about one million.
const mostSummary = 8 << 20

// kubelets asks the kubelets through the API server.
type kubelets struct{ *connection }

// summary is what is read of k8s.io/kubelet/pkg/apis/stats/v1alpha1.Summary.
type summary struct {
	Pods []struct {
		Volume []struct {
			CapacityBytes, AvailableBytes *int64
			PvcRef                        struct{ Name, Namespace string }
		}
	}
}

// VolumeUse asks the kubelet of a node how full the volumes of a namespace are, by the names of their claims. It has no figures for
// volumes that are not mounted, or whose driver tells none. The right for that (get nodes/proxy) is in no mode of `quorate rbac`.
func (k kubelets) VolumeUse(ctx context.Context, node, namespace string) (map[string]regions.VolumeUse, error) {
	var read summary
	if err := k.summary(ctx, node, &read); err != nil {
		return nil, err
	}
	out := map[string]regions.VolumeUse{}
	for _, pod := range read.Pods {
		for _, v := range pod.Volume {
			if v.PvcRef.Namespace == namespace && v.CapacityBytes != nil && v.AvailableBytes != nil {
				out[v.PvcRef.Name] = regions.VolumeUse{Capacity: *v.CapacityBytes, Available: *v.AvailableBytes}
			}
		}
	}
	return out, nil
}

// summary makes the request without client-go, which would repeat it, read a failure of any length, and follow a redirect with our
// credentials: the answer is a node's, not the API server's.
func (k kubelets) summary(ctx context.Context, node string, into *summary) error {
	ctx, cancel := context.WithTimeout(ctx, k.timeout)
	defer cancel()
	ask := k.clientset.CoreV1().RESTClient().Get().Resource("nodes").Name(node).SubResource("proxy").Suffix("stats", "summary")
	if err := ask.Error(); err != nil {
		return fmt.Errorf("cannot query the kubelet on node %s: %w", regions.InLine(node), err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, ask.URL().String(), http.NoBody)
	if err != nil {
		return fmt.Errorf("cannot query the kubelet: %w", err)
	}
	client := *k.http
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	answer, err := client.Do(request)
	if err != nil {
		return fmt.Errorf("the kubelet is unreachable: %w", err)
	}
	defer func() { _ = answer.Body.Close() }() // it was only read
	switch answer.StatusCode {
	case http.StatusOK:
	case http.StatusForbidden:
		return ErrKubeletsDenied
	default:
		said, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<10)) // what could be read is enough for a log
		k.log.DebugContext(ctx, "the kubelet returned no volume statistics", "node", node, "answer", string(said))
		return fmt.Errorf("the kubelet returned no volume statistics (HTTP status %d)", answer.StatusCode)
	}
	if err := json.NewDecoder(io.LimitReader(answer.Body, mostSummary)).Decode(into); err != nil {
		return fmt.Errorf("the kubelet's response is invalid or larger than %d MiB: %w", mostSummary>>20, err)
	}
	return nil
}

package kube

import "testing"

// The Cluster Autoscaler's status is plain text up to version 1.29, and YAML after that.
func TestHasAutoscaledNodeGroups(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		status string
		want   bool
	}{
		"text": {
			"Cluster-autoscaler status at 2024-01-01\nCluster-wide:\n  Health: Healthy\n\nNodeGroups:\n  Name:        pool-a\n  Health: " +
				"Healthy", true,
		},
		"text, none": {"Cluster-autoscaler status at 2024-01-01\nCluster-wide:\n  Health: Healthy\n\nNodeGroups:\n", false},
		"YAML": {
			"autoscalerStatus: Running\nclusterWide:\n  health: {status: Healthy}\nnodeGroups:\n- name: pool-a\n  health: {status: " +
				"Healthy}\n", true,
		},
		"YAML, none":    {"autoscalerStatus: Running\nclusterWide:\n  health: {status: Healthy}\n", false},
		"not begun yet": {"", false},
	} {
		if got := hasAutoscaledNodeGroups(test.status); got != test.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

package kube

import (
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func TestDetectEKSAutoMode(t *testing.T) {
	t.Parallel()
	node := func(computeType string) *corev1.Node {
		return &corev1.Node{ObjectMeta: metav1.ObjectMeta{
			Name: computeType, Labels: map[string]string{"eks.amazonaws.com/compute-type": computeType},
		}}
	}
	api := []*metav1.APIResourceList{{GroupVersion: "eks.amazonaws.com/v1", APIResources: []metav1.APIResource{{Kind: "NodeClass"}}}}
	for name, test := range map[string]struct {
		nodes []runtime.Object
		apis  []*metav1.APIResourceList
		want  bool
	}{
		"Auto Mode nodes":             {nodes: []runtime.Object{node("auto")}, want: true},
		"mixed nodes":                 {nodes: []runtime.Object{node("auto"), node("fargate")}, want: true},
		"scaled to zero":              {apis: api, want: true},
		"the API and only other ones": {nodes: []runtime.Object{node("fargate")}, apis: api},
		"no nodes and no API":         {},
	} {
		c, clientset := newFakeCluster(test.nodes...)
		clientset.Resources = test.apis
		got, err := c.DNSPlatform(t.Context())
		assert.Check(t, err == nil && got == DNSPlatform{EKSAutoMode: test.want}, "%s: %+v, %v", name, got, err)
	}
}

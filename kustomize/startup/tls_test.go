package startup_test

import (
	"testing"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/kustomize/startup"
)

func TestProbesWithoutClientCert(t *testing.T) {
	for field, fails := range map[string]bool{
		"livenessProbe: {httpGet: {port: 2379}}":                                   true,
		"readinessProbe: {httpGet: {port: client, scheme: HTTPS}}":                 true,
		"startupProbe: {grpc: {port: 2379}}":                                       true,
		"livenessProbe: {exec: {command: [etcdctl, endpoint, health]}}":            true,
		"lifecycle: {preStop: {exec: {command: [curl, 'http://localhost:2379']}}}": true,
		"livenessProbe: {exec: {command: [etcdctl, --cert=/certs/a, get, a]}}":     false,
		"livenessProbe: {httpGet: {port: 2381}}":                                   false,
		"livenessProbe: {httpGet: {port: metrics}}":                                false,
		"livenessProbe: {tcpSocket: {port: 2379}}":                                 false,
	} {
		var pods startup.PodTemplate
		if err := yaml.Unmarshal([]byte("containers: [{name: db, command: [etcd], "+field+
			", ports: [{name: client, containerPort: 2379}, {name: metrics, containerPort: 2381}]}]"), &pods.Spec); err != nil {
			t.Fatal(err)
		}
		start, _ := pods.FindInvocation()
		if got := pods.ProbesWithoutClientCert(start, "/usr/local/bin/etcdctl", "/certs"); len(got) > 0 != fails {
			t.Errorf("%s: %v", field, got)
		}
	}
}

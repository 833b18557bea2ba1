package cli

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/build"
)

// podNetworkAPIServer is an emptyAPIServer with the pod CIDR 10.<subnet>.0.0/24 and optional existing objects. It counts write requests.
type podNetworkAPIServer struct {
	emptyAPIServer
	subnet  int
	objects []jsonObject
	writes  *atomic.Int32
}

func (a podNetworkAPIServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, body := a.responseFor(r)
	resource := filepath.Base(r.URL.Path)
	items, _ := body["items"].([]jsonObject)
	switch {
	case r.Method != http.MethodGet && status != http.StatusCreated && !r.URL.Query().Has("dryRun"):
		a.writes.Add(1)
	case resource == "nodes":
		items[0]["spec"] = jsonObject{"podCIDRs": []string{fmt.Sprintf("10.%d.0.0/24", a.subnet)}}
	case r.URL.Path == "/api/v1/pods":
		body["items"] = []jsonObject{{
			"metadata": jsonObject{"name": "coredns"}, "spec": jsonObject{"nodeName": "n-a"},
			"status": jsonObject{"phase": "Running", "podIP": a.podIP(), "podIPs": []jsonObject{{"ip": a.podIP()}}},
		}}
	case items != nil:
		for _, o := range a.objects {
			if strings.ToLower(o["kind"].(string))+"s" == resource {
				items = append(items, o)
			}
		}
		body["items"] = items
	}
	writeJSON(w, status, body)
}

func (a podNetworkAPIServer) podIP() string {
	return fmt.Sprintf("10.%d.0.%d", a.subnet, 2+int(a.name[2]))
}

// startPodNetworkClusters starts three fake clusters, and returns a function that runs quorate against them. The first has the given
// objects, and the last has the pod CIDR 10.<lastSubnet>.0.0/24.
func startPodNetworkClusters(t *testing.T, objects []jsonObject, lastSubnet int) (run func(code int, args ...string) string, dir string,
	writes *atomic.Int32,
) {
	t.Helper()
	dir, writes = t.TempDir(), &atomic.Int32{}
	kubeconfig := writeKubeconfig(t, map[string]string{
		"usw1": startAPIServer(t, podNetworkAPIServer{emptyAPIServer{"usw1", "us-west1", "v1.35.0"}, 1, objects, writes}),
		"use1": startAPIServer(t, podNetworkAPIServer{emptyAPIServer{"use1", "us-east1", "v1.35.0"}, 2, nil, writes}),
		"eux1": startAPIServer(t, podNetworkAPIServer{emptyAPIServer{"eux1", "europe-west1", "v1.35.0"}, lastSubnet, nil, writes}),
	})
	return func(code int, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "quorate", args...) // TestMain puts it first in PATH
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+dir, "XDG_STATE_HOME="+dir+"/state", "KUBECONFIG="+kubeconfig)
		output, _ := cmd.CombinedOutput()
		assert.Equal(t, cmd.ProcessState.ExitCode(), code, string(output))
		return string(output)
	}, dir, writes
}

func TestAdoptIntoChecksNetworkBeforeWriting(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("../e2e/testdata/adopt/helm.yaml")
	assert.NilError(t, err)
	objects, err := build.Objects([]byte(strings.ReplaceAll(string(data), "NAMESPACE", "default")))
	assert.NilError(t, err)
	for _, c := range []struct {
		n, code     int
		flags, want string
	}{
		{1, 12, "--skip-probe", "10.1.0.0/24"},
		{1, 12, "", "10.1.0.0/24"},
		{3, 10, "", "--skip-probe"},
		{3, 12, "--probe-image=quorate.test/quorate:test", "eux1, network"},
	} {
		run, dir, _ := startPodNetworkClusters(t, objects, c.n)
		output := run(c.code, strings.Fields("adopt --dns-zone bank.example.com --cluster usw1=usw1@us-west1 --into use1=use1@us-east1 "+
			"--into eux1=eux1@europe-west1 "+c.flags)...)
		assert.Check(t, strings.Contains(output, c.want), output)
		_, err := os.Stat(filepath.Join(dir, "adopted"))
		assert.Check(t, os.IsNotExist(err), "%v: files were written", c)
	}
}

// A hand-written topology is also refused if an empty cluster has the same pod CIDR as another.
func TestApplyRefusesOverlappingPodCIDRs(t *testing.T) {
	t.Parallel()
	run, _, writes := startPodNetworkClusters(t, nil, 1)
	output := run(12, "apply", "--auto-approve", "-f", writeTempFile(t, "topology.yaml", `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: etcd
  image: quorate.test/etcd:v3.6.16
  storage: {size: 10Gi, className: fast}
  tls: {mode: disabled}
  locality: {zone: none}
  dns: {zone: bank.example.com, authorities: ["127.0.0.1:1"]}
  regions:
    - {name: us-west1, clusters: [{name: usw1, replicas: 1}]}
    - {name: us-east1, clusters: [{name: use1, replicas: 1}]}
    - {name: europe-west1, clusters: [{name: eux1, replicas: 1}]}
`))
	assert.Check(t, strings.Contains(output, "pod-addresses") && strings.Contains(output, "10.1.0.0/24"), output)
	assert.Equal(t, writes.Load(), int32(0))
}

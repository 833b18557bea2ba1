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

// networkAPI is an emptyAPIServer with the pod CIDR 10.<subnet>.0.0/24 and optional existing objects. It counts write requests.
type networkAPI struct {
	emptyAPI
	n       int
	objects []object
	writes  *atomic.Int32
}

func (a networkAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, body := a.answer(r)
	resource := filepath.Base(r.URL.Path)
	items, _ := body["items"].([]object)
	switch {
	case r.Method != http.MethodGet && status != http.StatusCreated && !r.URL.Query().Has("dryRun"):
		a.writes.Add(1)
	case resource == "nodes":
		items[0]["spec"] = object{"podCIDRs": []string{fmt.Sprintf("10.%d.0.0/24", a.n)}}
	case r.URL.Path == "/api/v1/pods":
		body["items"] = []object{{
			"metadata": object{"name": "coredns"}, "spec": object{"nodeName": "n-a"},
			"status": object{"phase": "Running", "podIP": a.address(), "podIPs": []object{{"ip": a.address()}}},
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

func (a networkAPI) address() string { return fmt.Sprintf("10.%d.0.%d", a.n, 2+int(a.name[2])) }

// inNetwork starts three fake clusters, and returns a function that runs quorate against them. The first has the given objects, and the
// last has the pod CIDR 10.<lastSubnet>.0.0/24.
func inNetwork(t *testing.T, objects []object, n int) (run func(code int, args ...string) string, dir string, writes *atomic.Int32) {
	t.Helper()
	dir, writes = t.TempDir(), &atomic.Int32{}
	kubeconfig := kubeconfigOf(t, map[string]string{
		"usw1": serverOf(t, networkAPI{emptyAPI{"usw1", "us-west1", "v1.35.0"}, 1, objects, writes}),
		"use1": serverOf(t, networkAPI{emptyAPI{"use1", "us-east1", "v1.35.0"}, 2, nil, writes}),
		"eux1": serverOf(t, networkAPI{emptyAPI{"eux1", "europe-west1", "v1.35.0"}, n, nil, writes}),
	})
	return func(code int, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "quorate", args...) // TestMain puts it first in PATH
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+dir, "XDG_STATE_HOME="+dir+"/state", "KUBECONFIG="+kubeconfig)
		said, _ := cmd.CombinedOutput()
		assert.Equal(t, cmd.ProcessState.ExitCode(), code, string(said))
		return string(said)
	}, dir, writes
}

func TestTheNetworkComesFirst(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("../e2e/testdata/adopt/helm.yaml")
	assert.NilError(t, err)
	objects, err := build.Objects([]byte(strings.ReplaceAll(string(data), "NAMESPACE", "default")))
	assert.NilError(t, err)
	for _, c := range []struct {
		n, code     int
		flags, says string
	}{
		{1, 12, "--skip-probe", "10.1.0.0/24"},
		{1, 12, "", "10.1.0.0/24"},
		{3, 10, "", "--skip-probe"},
		{3, 12, "--probe-image=quorate.test/quorate:test", "eux1, network"},
	} {
		run, dir, _ := inNetwork(t, objects, c.n)
		said := run(c.code, strings.Fields("adopt --zone bank.example.com --cluster usw1=usw1@us-west1 --into use1=use1@us-east1 "+
			"--into eux1=eux1@europe-west1 "+c.flags)...)
		assert.Check(t, strings.Contains(said, c.says), said)
		_, err := os.Stat(filepath.Join(dir, "adopted"))
		assert.Check(t, os.IsNotExist(err), "%v: files were written", c)
	}
}

// A hand-written topology is also refused if an empty cluster has the same pod CIDR as another.
func TestApplyRefusesTheSameAddresses(t *testing.T) {
	t.Parallel()
	run, _, writes := inNetwork(t, nil, 1)
	said := run(12, "apply", "--auto-approve", "-f", fileOf(t, "topology.yaml", `apiVersion: quorate.dev/v1alpha1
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
	assert.Check(t, strings.Contains(said, "pod-addresses") && strings.Contains(said, "10.1.0.0/24"), said)
	assert.Equal(t, writes.Load(), int32(0))
}

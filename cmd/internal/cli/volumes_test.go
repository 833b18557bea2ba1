package cli

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"
)

// retainedPVCAPIServer fakes a cluster with two retained PVCs: one renamed, and one with its original name.
type retainedPVCAPIServer struct {
	singlePodAPIServer
	deniesPVAccess atomic.Bool
}

const retainedPVCName = "kept-data-shop-3-v5f0c21d7"

func (d *retainedPVCAPIServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	pvc := func(name, uid string, annotations jsonObject) jsonObject {
		return jsonObject{
			"metadata": jsonObject{"name": name, "uid": uid, "annotations": annotations},
			"spec":     jsonObject{"volumeName": "pvc-" + uid, "resources": jsonObject{"requests": jsonObject{"storage": "20Gi"}}},
		}
	}
	var body bytes.Buffer
	switch {
	case strings.HasSuffix(r.URL.Path, "/persistentvolumeclaims"):
		writeJSON(w, 200, jsonObject{"kind": "PersistentVolumeClaimList", "apiVersion": "v1", "items": []jsonObject{
			pvc("data-shop-4", "left", nil),
			pvc(retainedPVCName, "kept",
				jsonObject{"quorate.dev/kept": `{"deployment":"shop","replica":"par1/shop-3","claim":"data-shop-3",` +
					`"uid":"5f0c21d7","since":"2026-03-02T10:00:00Z","reclaimPolicy":"Delete"}`}),
		}})
	case strings.HasSuffix(r.URL.Path, "/selfsubjectaccessreviews") && d.deniesPVAccess.Load():
		_, _ = body.ReadFrom(r.Body)
		writeJSON(w, 201, jsonObject{"kind": "SelfSubjectAccessReview", "apiVersion": "authorization.k8s.io/v1", "status": jsonObject{
			"allowed": !strings.Contains(body.String(), "persistentvolumes"),
		}})
	default:
		d.singlePodAPIServer.ServeHTTP(w, r)
	}
}

func TestVolumesListsAndDeletesRetainedPVCs(t *testing.T) {
	t.Parallel()
	par1 := &retainedPVCAPIServer{singlePodAPIServer: singlePodAPIServer{
		emptyAPIServer: emptyAPIServer{"par1", "paris", "v1.35.0"},
		state: jsonObject{
			"inventory.json": "[]", "database.json": `{"clusterID": "id"}`,
			"left-claims.json": `[{"replica": "par1/shop-4", "claim": "data-shop-4", "uid": "left", "since": "2026-03-01T09:00:00Z"}]`,
		},
	}}
	par2 := &singlePodAPIServer{emptyAPIServer: emptyAPIServer{"par2", "paris", "v1.35.0"}}
	par1.uid.Store("uid-of-par1")
	par2.uid.Store("uid-of-par2")
	var down atomic.Bool
	second := startAPIServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		par2.ServeHTTP(w, r)
	}))
	kubeconfig := writeKubeconfig(t, map[string]string{"par1": startAPIServer(t, par1), "par2": second})
	topology := writeTempFile(t, "topology.yaml", strings.Replace(shopTopology, "[{name: par1, replicas: 3}]",
		"[{name: par1, replicas: 3}, {name: par2, replicas: 2}]", 1))
	run := func(code int, command string, args ...string) (stdout, stderr string) {
		t.Helper()
		out, errOut := &bytes.Buffer{}, &bytes.Buffer{}
		p := &process{
			in: strings.NewReader(""), out: out, err: errOut, env: func(string) string { return "" }, now: time.Now, random: rand.Reader,
		}
		line := append(append(strings.Fields(command), "-f", topology, "--kubeconfig", kubeconfig), args...)
		assert.Equal(t, p.runCommandLine(t.Context(), line), code, "%s\n%s%s", command, out, errOut)
		return out.String(), errOut.String()
	}

	text, _ := run(ExitOK, "volumes")
	golden.Assert(t, strings.NewReplacer(topology, "shop.yaml", kubeconfig, "kubeconfig").Replace(text), "volumes.golden")
	document, _ := run(ExitOK, "volumes --output json")
	golden.Assert(t, document, "volumes.json.golden")
	offered, _ := run(ExitOK, "__complete volumes delete", "par1/data-shop-4", "")
	assert.Assert(t, strings.HasPrefix(offered, "par1/"+retainedPVCName+"\t") && !strings.Contains(offered, "data-shop-4"), offered)
	offered, _ = run(ExitOK, "__complete volumes delete", "ke")
	assert.Assert(t, strings.HasPrefix(offered, retainedPVCName+"\t"), offered)

	const assumed = "--assume-safe=last-copy" // too few pods run for a quorum
	run(ExitUnreachable, "volumes delete --dry-run", retainedPVCName, "par1/data-shop-4")
	run(ExitOK, "volumes delete --dry-run", retainedPVCName, "par1/data-shop-4", assumed)
	run(ExitUnsafe, "volumes delete --auto-approve", "par2/"+retainedPVCName)
	par1.deniesPVAccess.Store(true)
	for _, command := range []string{"volumes delete " + retainedPVCName, "destroy --delete-data shop"} {
		_, errOut := run(ExitUnsafe, command, "--auto-approve", assumed)
		assert.Assert(t, strings.Contains(errOut, "quorate rbac --mode volumes --cluster par1"), errOut)
	}
	_, errOut := run(ExitOK, "volumes delete --dry-run data-shop-4", assumed)
	assert.Assert(t, !strings.Contains(errOut, "--mode volumes"), "deleting a leftover PVC must not need PV permissions: %s", errOut)

	down.Store(true)
	document, _ = run(ExitUnreachable, "volumes --output json")
	var listed struct {
		Volumes []jsonObject
		Silent  []string
	}
	assert.NilError(t, json.Unmarshal([]byte(document), &listed))
	assert.Assert(t, len(listed.Volumes) == 2 && len(listed.Silent) == 1, document)
	run(ExitUnreachable, "volumes delete --dry-run", retainedPVCName)
	run(ExitOK, "volumes delete --dry-run", "par1/"+retainedPVCName, assumed)
}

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

// disksAPI fakes a cluster with two retained PVCs: one renamed, and one with its original name.
type disksAPI struct {
	podAPI
	denies atomic.Bool
}

const keptClaim = "kept-data-shop-3-v5f0c21d7"

func (d *disksAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	claim := func(name, uid string, annotations object) object {
		return object{
			"metadata": object{"name": name, "uid": uid, "annotations": annotations},
			"spec":     object{"volumeName": "pvc-" + uid, "resources": object{"requests": object{"storage": "20Gi"}}},
		}
	}
	var body bytes.Buffer
	switch {
	case strings.HasSuffix(r.URL.Path, "/persistentvolumeclaims"):
		writeJSON(w, 200, object{"kind": "PersistentVolumeClaimList", "apiVersion": "v1", "items": []object{
			claim("data-shop-4", "left", nil),
			claim(keptClaim, "kept", object{"quorate.dev/kept": `{"deployment":"shop","replica":"par1/shop-3","claim":"data-shop-3",` +
				`"uid":"5f0c21d7","since":"2026-03-02T10:00:00Z","reclaimPolicy":"Delete"}`}),
		}})
	case strings.HasSuffix(r.URL.Path, "/selfsubjectaccessreviews") && d.denies.Load():
		_, _ = body.ReadFrom(r.Body)
		writeJSON(w, 201, object{"kind": "SelfSubjectAccessReview", "apiVersion": "authorization.k8s.io/v1", "status": object{
			"allowed": !strings.Contains(body.String(), "persistentvolumes"),
		}})
	default:
		d.podAPI.ServeHTTP(w, r)
	}
}

func TestVolumes(t *testing.T) {
	t.Parallel()
	par1 := &disksAPI{podAPI: podAPI{emptyAPI: emptyAPI{"par1", "paris", "v1.35.0"}, record: object{
		"inventory.json": "[]", "database.json": `{"clusterID": "id"}`,
		"left-claims.json": `[{"replica": "par1/shop-4", "claim": "data-shop-4", "uid": "left", "since": "2026-03-01T09:00:00Z"}]`,
	}}}
	par2 := &podAPI{emptyAPI: emptyAPI{"par2", "paris", "v1.35.0"}}
	par1.uid.Store("uid-of-par1")
	par2.uid.Store("uid-of-par2")
	var down atomic.Bool
	second := serverOf(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		par2.ServeHTTP(w, r)
	}))
	kubeconfig := kubeconfigOf(t, map[string]string{"par1": serverOf(t, par1), "par2": second})
	topology := fileOf(t, "topology.yaml", strings.Replace(shopTopology, "[{name: par1, replicas: 3}]",
		"[{name: par1, replicas: 3}, {name: par2, replicas: 2}]", 1))
	run := func(code int, command string, args ...string) (stdout, stderr string) {
		t.Helper()
		out, said := &bytes.Buffer{}, &bytes.Buffer{}
		p := &process{
			in: strings.NewReader(""), out: out, err: said, env: func(string) string { return "" }, now: time.Now, random: rand.Reader,
		}
		line := append(append(strings.Fields(command), "-f", topology, "--kubeconfig", kubeconfig), args...)
		assert.Equal(t, p.run(t.Context(), line), code, "%s\n%s%s", command, out, said)
		return out.String(), said.String()
	}

	text, _ := run(ExitOK, "volumes")
	golden.Assert(t, text, "volumes.golden")
	document, _ := run(ExitOK, "volumes --output json")
	golden.Assert(t, document, "volumes.json.golden")
	offered, _ := run(ExitOK, "__complete volumes delete", "par1/data-shop-4", "")
	assert.Assert(t, strings.HasPrefix(offered, "par1/"+keptClaim+"\t") && !strings.Contains(offered, "data-shop-4"), offered)
	offered, _ = run(ExitOK, "__complete volumes delete", "ke")
	assert.Assert(t, strings.HasPrefix(offered, keptClaim+"\t"), offered)

	run(ExitOK, "volumes delete --dry-run", keptClaim, "par1/data-shop-4")
	run(ExitUnsafe, "volumes delete --auto-approve", "par2/"+keptClaim)
	par1.denies.Store(true)
	for _, command := range []string{"volumes delete " + keptClaim, "destroy --delete-data shop"} {
		_, said := run(ExitUnsafe, command, "--auto-approve")
		assert.Assert(t, strings.Contains(said, "quorate rbac --mode volumes --cluster par1"), said)
	}
	_, said := run(ExitOK, "volumes delete --dry-run data-shop-4")
	assert.Assert(t, !strings.Contains(said, "--mode volumes"), "deleting a leftover PVC must not need PV permissions: %s", said)

	down.Store(true)
	document, _ = run(ExitUnreachable, "volumes --output json")
	var listed struct {
		Volumes []object
		Silent  []string
	}
	assert.NilError(t, json.Unmarshal([]byte(document), &listed))
	assert.Assert(t, len(listed.Volumes) == 2 && len(listed.Silent) == 1, document)
	run(ExitUnreachable, "volumes delete --dry-run", keptClaim)
	run(ExitOK, "volumes delete --dry-run", "par1/"+keptClaim)
}

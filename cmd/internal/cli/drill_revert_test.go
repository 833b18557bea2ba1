package cli

import (
	"bytes"
	"crypto/rand"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

// activeDrillAPIServer fakes a cluster in which a killed drill still blocks pods. It counts writes other than dry runs.
type activeDrillAPIServer struct {
	emptyAPIServer
	writes *atomic.Int32
}

func (d activeDrillAPIServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet {
		if options, err := io.ReadAll(r.Body); err != nil || !bytes.Contains(options, []byte("All")) { // dryRun=All, in JSON or protobuf
			d.writes.Add(1)
		}
	}
	if r.Method == http.MethodDelete && !strings.Contains(r.URL.Path, "/networkpolicies/") {
		writeJSON(w, http.StatusOK, jsonObject{"kind": "Status", "apiVersion": "v1", "status": "Success"})
		return
	}
	d.emptyAPIServer.ServeHTTP(w, r)
}

func TestDrillRevertDryRun(t *testing.T) {
	t.Parallel()
	empty, writes := emptyAPIServer{"par1", "paris", "v1.35.0"}, &atomic.Int32{}
	revert := func(api http.Handler, flags ...string) string {
		t.Helper()
		output := &bytes.Buffer{}
		p := &process{
			in: strings.NewReader(""), out: output, err: output, env: func(string) string { return "" }, now: time.Now, random: rand.Reader,
		}
		kubeconfig := writeKubeconfig(t, map[string]string{"par1": startAPIServer(t, api)})
		args := []string{"drill", "revert", "-f", writeTempFile(t, "topology.yaml", shopTopology), "--kubeconfig", kubeconfig}
		assert.Equal(t, p.runCommandLine(t.Context(), append(args, flags...)), 0, output)
		return strings.ReplaceAll(output.String(), "waiting for a response from par1\n", "") // printed on a busy machine
	}
	assert.Equal(t, revert(empty, "--dry-run"), "shop: no injected failures remain in any cluster\n")
	assert.Equal(t, revert(activeDrillAPIServer{empty, writes}, "--dry-run"),
		"Dry run: would delete Job/shop/quorate-drill-shop, ResourceQuota/shop/quorate-drill-shop in cluster par1\n")
	assert.Equal(t, writes.Load(), int32(0))
	revert(activeDrillAPIServer{empty, writes})
	assert.Equal(t, writes.Load(), int32(3))
}

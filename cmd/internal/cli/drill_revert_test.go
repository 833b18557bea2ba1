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

// drilledAPI fakes a cluster in which a killed drill still blocks pods. It counts writes other than dry runs.
type drilledAPI struct {
	emptyAPI
	writes *atomic.Int32
}

func (d drilledAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet {
		if options, err := io.ReadAll(r.Body); err != nil || !bytes.Contains(options, []byte("All")) { // dryRun=All, in JSON or protobuf
			d.writes.Add(1)
		}
	}
	if r.Method == http.MethodDelete && !strings.Contains(r.URL.Path, "/networkpolicies/") {
		writeJSON(w, http.StatusOK, object{"kind": "Status", "apiVersion": "v1", "status": "Success"})
		return
	}
	d.emptyAPI.ServeHTTP(w, r)
}

func TestDryRunOfARevert(t *testing.T) {
	t.Parallel()
	empty, writes := emptyAPI{"par1", "paris", "v1.35.0"}, &atomic.Int32{}
	revert := func(api http.Handler, flags ...string) string {
		t.Helper()
		said := &bytes.Buffer{}
		p := &process{
			in: strings.NewReader(""), out: said, err: said, env: func(string) string { return "" }, now: time.Now, random: rand.Reader,
		}
		kubeconfig := kubeconfigOf(t, map[string]string{"par1": serverOf(t, api)})
		args := []string{"drill", "revert", "-f", fileOf(t, "topology.yaml", shopTopology), "--kubeconfig", kubeconfig}
		assert.Equal(t, p.run(t.Context(), append(args, flags...)), 0, said)
		return said.String()
	}
	assert.Equal(t, revert(empty, "--dry-run"), "shop: no injected failures remain in any cluster\n")
	assert.Equal(t, revert(drilledAPI{empty, writes}, "--dry-run"),
		"Dry run: would delete Job/shop/quorate-drill-shop, ResourceQuota/shop/quorate-drill-shop in cluster par1\n")
	assert.Equal(t, writes.Load(), int32(0))
	revert(drilledAPI{empty, writes})
	assert.Equal(t, writes.Load(), int32(3))
}

package view

import (
	"bytes"
	"testing"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner"
)

func TestRehearsalOfOneCluster(t *testing.T) {
	var out bytes.Buffer
	NewRehearsalPrinter(OutputOptions{Out: &out}, &planner.Plan{Deployment: "bank", Clusters: make([]planner.ClusterView, 1)},
		30*time.Second)
	golden.Assert(t, out.String(), "rehearsal-of-one-cluster.golden")
}

package kube

import (
	"testing"

	"gotest.tools/v3/assert"
)

func TestClusterWithoutTheCronJobAPI(t *testing.T) {
	t.Parallel()
	jobs, err := openClusterAt(t, startTestServer(t, newConfigMapDiscoveryMux()), Options{}).CronJobs(t.Context(), "n")
	assert.NilError(t, err)
	assert.Equal(t, len(jobs), 0)
}

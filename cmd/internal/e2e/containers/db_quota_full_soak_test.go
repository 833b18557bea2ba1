//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// The quota is so full of live data that maintenance cannot help. After the change that `quorate status` suggests, etcd accepts writes
// again and has all acknowledged data.
func TestRaisingQuotaRecoversFullEtcd(t *testing.T) {
	t.Parallel()
	d := newEtcdDeployment(t, "full")
	d.writeTopology(func(s *topologySettings) { s.DataQuota = "1Mi" })
	d.mustApply()
	keys := d.fillQuotaWithLiveData()
	d.expectEmptyPlan() // the alarm is not disarmed while there is no free space

	full := d.readQuotaStatus()
	if full.Alarm != "NOSPACE" || full.Way.Needs == "defragmentation" || full.Way.Field != "spec.dataQuota" {
		t.Fatalf("status: %+v", full)
	}
	d.writeTopology(func(s *topologySettings) { s.DataQuota = "16Mi" })
	d.mustApply()

	if !d.tryPutFiller(keys) {
		t.Error("the database still rejects writes")
	}
	if after := d.readQuotaStatus(); after.Alarm != "" || after.Way.Field != "" {
		t.Errorf("status afterwards: %+v", after)
	}
	for _, cluster := range clusterNames {
		got := d.etcdctl(cluster, "get", "--prefix", "live/", "--consistency=s").Stdout
		for n := range keys {
			if !strings.Contains(got, fillerKey(n)+"\n"+fillerValue(n)+"\n") {
				t.Errorf("%s has lost %s", cluster, fillerKey(n))
			}
		}
	}
	d.expectEmptyPlan()
}

func fillerKey(n int) string { return fmt.Sprintf("live/%03d", n) }

// fillerValue is less than a tenth of the quota, so a member that rejects it is full.
func fillerValue(n int) string { return strings.Repeat(fmt.Sprintf("%03d,", n), 20_000) }

// tryPutFiller writes the nth key, and reports whether there was space for it.
func (d *etcdDeployment) tryPutFiller(n int) bool {
	d.t.Helper()
	r := d.etcdctl("eu1", "put", fillerKey(n), fillerValue(n))
	if r.Code != 0 && !strings.Contains(r.Stderr, "database space exceeded") {
		d.t.Fatalf("put %s: %s", fillerKey(n), r.Stderr)
	}
	return r.Code == 0
}

// fillQuotaWithLiveData writes until etcd rejects the first write after compaction, defragmentation and disarming the alarm. It returns the
// number of acknowledged keys.
func (d *etcdDeployment) fillQuotaWithLiveData() (keys int) {
	d.t.Helper()
	for maintained := -1; keys < 100; {
		switch {
		case d.tryPutFiller(keys):
			keys++
		case keys == maintained:
			return keys
		default:
			maintained = keys
			_, revision, _ := strings.Cut(d.etcdctl("eu1", "endpoint", "status", "--write-out=json").Stdout, `"revision":`)
			revision, _, _ = strings.Cut(revision, ",")
			for _, words := range [][]string{{"compact", "--physical", revision}, {"defrag", "--cluster"}, {"alarm", "disarm"}} {
				if r := d.etcdctl("eu1", words...); r.Code != 0 {
					d.t.Fatalf("%v: %s", words, r.Stderr)
				}
			}
		}
	}
	d.t.Fatal("the quota is not enforced")
	return keys
}

// quotaStatus is the quota section of `quorate status --output json`.
type quotaStatus struct {
	Quotas []struct{}
	Alarm  string
	Way    struct{ Needs, Field string }
}

func (d *etcdDeployment) readQuotaStatus() quotaStatus {
	d.t.Helper()
	var status struct{ Fullness *quotaStatus }
	eventually(d.t, "status reports the usage of all members", func() string { // on a busy machine the database query may time out
		r := subprocess.Run(d.t, d.quorateCommand("status", "--output", "json"))
		status.Fullness = nil
		err := json.Unmarshal([]byte(r.Stdout), &status)
		if err != nil || status.Fullness == nil || len(status.Fullness.Quotas) < len(clusterNames) {
			return r.Stdout + r.Stderr
		}
		return ""
	})
	return *status.Fullness
}

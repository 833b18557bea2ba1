package containers

import (
	"encoding/json"
	"fmt"
	"slices"

	"quorate.dev/quorate/cmd/internal/diskusage"
)

// checkKubeletDiskUsage checks that `quorate status` reads volume usage from a real kubelet. The deployment must use local PVs, because
// kubelets do not measure hostPath volumes.
func (d *etcdDeployment) checkKubeletDiskUsage() {
	d.t.Helper()
	eventually(d.t, "a kubelet reports the usage of a volume", func() string {
		var status struct{ Fullness diskusage.Report }
		if err := json.Unmarshal([]byte(d.expectExit(0, "status", "--output", "json", "--timeout", "20s").Stdout), &status); err != nil {
			d.t.Fatal(err)
		}
		if slices.ContainsFunc(status.Fullness.Disks, func(u diskusage.ReplicaUsage) bool { return u.PVC != "" && u.Used > 0 }) {
			return ""
		}
		return fmt.Sprintf("%+v", status.Fullness.Unknown)
	})
}

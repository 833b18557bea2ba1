package cli

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/cmd/internal/session"
)

// unknownClusterError returns the error for a flag that names a cluster that is not in the topology.
func unknownClusterError(flag, name string, d *session.Deployment) error {
	return fmt.Errorf("%s %s: cluster not found in %s; available clusters: %s", flag, name, d.File, strings.Join(d.ClusterNames(), ", "))
}

package access

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// addMonitor adds the permissions to observe the deployment without diagnostics (kube.Options.SkipDiagnostics). In particular, it omits
// listing ConfigMaps in all namespaces.
func (b *requirementsBuilder) addMonitor() {
	b.cluster.Recorded, b.cluster.HostNetwork = true, false // the monitor installs nothing and checks no node addresses
	b.addClusterIdentityReads()
	b.addStateReads()
	credentials := regions.CredentialsSecretName(b.cluster.Deployment)
	b.list = slices.DeleteFunc(b.list, func(n Requirement) bool { return n.Optional && n.Resource != "nodes" && n.Name != credentials })
	b.addScheduleReads()
}

// addMonitorExec adds the permissions to run the profile's read-only commands.
func (b *requirementsBuilder) addMonitorExec() {
	if b.cluster.Execs {
		b.addNamespaced("to query the database inside a replica (WebSocket needs \"get\" and SPDY needs \"create\"; Kubernetes 1.35 and "+
			"later require both)", coreGroup, "pods/exec", "", "get", "create")
	}
	if b.cluster.UsesHTTP {
		b.addNamespaced("to send the profile's HTTP requests to a replica", coreGroup, "pods/portforward", "", "get", "create")
	}
}

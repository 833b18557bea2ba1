package regions

// Endpoints configures the proxies through which applications reach the database.
type Endpoints struct {
	// Image is the proxies' container image, with a tag or digest. Changing it restarts them, which closes their connections.
	Image string `yaml:"image" json:"image"`
	// Threads is the number of threads of each proxy, from 1 to 16; 2 if unset. One thread needs the least CPU time per query, but cannot
	// use more than one core. Changing it closes no connection.
	Threads int `yaml:"threads,omitempty" json:"threads,omitempty"`
}

// ProxyComponent is the app.kubernetes.io/component label of the proxies' objects.
const ProxyComponent = "proxy"

// ProxyName returns the name of the proxies' Deployment and ConfigMap.
func ProxyName(deployment string) string { return deployment + "-proxy" }

// EndpointServiceName returns the name of the Service that applications connect to.
func EndpointServiceName(deployment string) string { return deployment + "-public" }

// ProxiesState is the observed state of one cluster's proxies.
type ProxiesState struct {
	Exists  bool // their Deployment exists
	Desired int
	// Ready names the pods that are ready and not terminating, sorted.
	Ready []string
	// Updating is set until the Deployment has only pods of its latest template.
	Updating bool
	// Pending is why not all pods are updated and ready, or "".
	Pending string
	Problem DeploymentProblem // Pending includes its reason
}

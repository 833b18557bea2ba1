package kubernetes

import (
	"path/filepath"

	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/credentials"
)

// Process is the command line of one control plane component.
type Process struct {
	Name     string
	Args     []string // Args[0] is the path of the executable
	NeedsAPI bool     // exits if the API server is not ready soon
}

// Plane holds the paths and addresses of one control plane. Each runtime adds its own flags.
type Plane struct {
	Cluster     string
	Binaries    binaries.Set
	Dir         string // contains etc/ and etcd's data
	Credentials string
	Server      string // https://host:port
	Etcd, Peer  string // http://host:port
	Services    string // comma-separated
	Gates       string // Name=bool,…

	APIServer, ControllerManager, Scheduler []string // added by the runtime
}

// ProcessNames returns the control plane components in start order.
func ProcessNames() []string {
	return []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}
}

// Processes returns the command line of each component, in start order.
func (p Plane) Processes() []Process {
	all := []Process{
		{Args: p.etcd()}, {Args: p.apiServer()}, {Args: p.controllerManager(), NeedsAPI: true}, {Args: p.scheduler(), NeedsAPI: true},
	}
	for i, name := range ProcessNames() {
		all[i].Name, all[i].Args = name, append([]string{p.Binaries.Path(name)}, all[i].Args...)
		if p.Gates != "" && name != "etcd" {
			all[i].Args = append(all[i].Args, "--feature-gates="+p.Gates)
		}
	}
	return all
}

// WriteFiles writes the kubeconfigs of the controller manager and the scheduler.
func (p Plane) WriteFiles() error {
	for _, name := range []string{"controller-manager", "scheduler"} {
		if err := credentials.WriteKubeconfig(p.kubeconfig(name), p.Credentials, name, p.Cluster, p.Server); err != nil {
			return err
		}
	}
	return nil
}

func (p Plane) kubeconfig(component string) string {
	return filepath.Join(p.Dir, "etc", component+".kubeconfig")
}

func (p Plane) key(name string) string { return filepath.Join(p.Credentials, name) }

// etcd disables fsync: killing the process loses no data, but a power failure may.
func (p Plane) etcd() []string {
	return []string{
		"--name=" + p.Cluster, "--data-dir=" + filepath.Join(p.Dir, "etcd"),
		"--listen-client-urls=" + p.Etcd, "--advertise-client-urls=" + p.Etcd,
		"--listen-peer-urls=" + p.Peer, "--initial-advertise-peer-urls=" + p.Peer,
		"--initial-cluster=" + p.Cluster + "=" + p.Peer, "--unsafe-no-fsync", "--log-level=warn",
	}
}

func (p Plane) apiServer() []string {
	return append([]string{
		"--etcd-servers=" + p.Etcd, "--service-cluster-ip-range=" + p.Services,
		"--authorization-mode=Node,RBAC", "--enable-admission-plugins=NodeRestriction", "--allow-privileged=true",
		"--client-ca-file=" + p.key("ca.crt"), "--tls-cert-file=" + p.key("apiserver.crt"),
		"--tls-private-key-file=" + p.key("apiserver.key"), "--kubelet-certificate-authority=" + p.key("ca.crt"),
		"--kubelet-client-certificate=" + p.key("apiserver-kubelet.crt"), "--kubelet-client-key=" + p.key("apiserver-kubelet.key"),
		"--service-account-issuer=https://kubernetes.default.svc.cluster.local",
		"--service-account-key-file=" + p.key("service-accounts.pub"),
		"--service-account-signing-key-file=" + p.key("service-accounts.key"), "--profiling=false",
	}, p.APIServer...)
}

func (p Plane) controllerManager() []string {
	return append([]string{
		"--kubeconfig=" + p.kubeconfig("controller-manager"),
		"--bind-address=127.0.0.1", "--leader-elect=false", "--profiling=false",
		"--root-ca-file=" + p.key("ca.crt"), "--service-account-private-key-file=" + p.key("service-accounts.key"),
		"--cluster-signing-cert-file=" + p.key("ca.crt"), "--cluster-signing-key-file=" + p.key("ca.key"),
		// The address plan already assigns the nodes' pod CIDRs.
		"--allocate-node-cidrs=false",
		"--flex-volume-plugin-dir=" + filepath.Join(p.Dir, "volume-plugins"),
	}, p.ControllerManager...)
}

func (p Plane) scheduler() []string {
	return append([]string{
		"--kubeconfig=" + p.kubeconfig("scheduler"), "--bind-address=127.0.0.1", "--leader-elect=false", "--profiling=false",
	}, p.Scheduler...)
}

// ControlPlaneSubjects returns the certificate subjects of a control plane and its administrator. The server argument has the API
// server's names and addresses. Each runtime adds the controller manager's subject, because its permissions differ.
func ControlPlaneSubjects(server credentials.Subject) []credentials.Subject {
	server.File, server.User = "apiserver", "kube-apiserver"
	server.Names = append([]string{
		"localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.cluster.local",
	}, server.Names...)
	return []credentials.Subject{
		server,
		{File: "apiserver-kubelet", User: "kube-apiserver-kubelet-client", Group: "system:masters"},
		{File: AdminFile, User: "sandbox-admin", Group: "system:masters"},
		{File: "scheduler", User: "system:kube-scheduler"},
	}
}

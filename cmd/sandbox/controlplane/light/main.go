//go:build controlplane

// Command light is a multi-call binary with the parts of Kubernetes that the demo needs. Depending on the name by which it is invoked, it
// runs the complete etcd or kube-apiserver, a kube-controller-manager with only the controllers in controllers.go, or the minimal
// kube-scheduler in scheduler.go.
//
// The omitted controllers and node components account for a third of the full control plane's compile time. A later full build reuses the
// packages compiled for this one.
package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/server/v3/etcdmain"
	"k8s.io/component-base/cli"
	_ "k8s.io/component-base/logs/json/register"
	_ "k8s.io/component-base/metrics/prometheus/clientgo"
	_ "k8s.io/component-base/metrics/prometheus/version"
	apiserver "k8s.io/kubernetes/cmd/kube-apiserver/app"
)

func main() {
	name := strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")
	var command *cobra.Command
	switch name {
	case "etcd":
		etcdmain.Main(os.Args)
		return
	case "kube-apiserver":
		command = apiserver.NewAPIServerCommand()
	case "kube-controller-manager":
		command = newControllerManagerCommand()
	case "kube-scheduler":
		command = newSchedulerCommand()
	default:
		fmt.Fprintf(os.Stderr, "light: called as %q; call it by the name of a component: "+
			"etcd, kube-apiserver, kube-controller-manager or kube-scheduler\n", name)
		os.Exit(2)
	}
	os.Exit(cli.Run(command))
}

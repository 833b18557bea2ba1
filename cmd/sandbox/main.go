// Command sandbox runs real Kubernetes control planes on one machine: several clusters in named regions and zones, for demos, tests and
// rehearsals of quorate. By default, nodes, pods, volumes and the database are simulated, which requires only Go and access to Go
// modules. The containers runtime runs real kubelets and containers in Linux namespaces, and requires root. Start reading at
// [command.Run].
package main

import (
	"embed"
	"os"

	"quorate.dev/quorate/cmd/sandbox/internal/command"
)

// embeddedSources are the files from which `sandbox build` compiles the control plane. Embedding them lets the binary run from any
// directory, and keeps the digest in the cache key consistent with what was built.
//
//go:embed go.mod go.sum controlplane pause/main.go components
var embeddedSources embed.FS

func main() {
	os.Exit(command.Run(os.Args[1:], embeddedSources, os.Stdout, os.Stderr))
}

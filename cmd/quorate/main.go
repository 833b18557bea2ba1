// Command quorate deploys one stateful database across Kubernetes clusters and regions, and rolls out changes without losing quorum. The
// commands are implemented in cmd/internal/cli.
package main

import (
	"os"

	"quorate.dev/quorate/cmd/internal/cli"
)

func main() { os.Exit(cli.Main()) }

package cli

import (
	"fmt"
	"os"
	"regexp"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/regions"
)

// namedTopology makes a command work on the topology that is its argument, as if -f named it.
func (a *app) namedTopology(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if cmd.Flags().Changed("file") {
		return failure.Advise(failure.Invalid(fmt.Errorf("two topology files were specified: %s as an argument, and %s with -f",
			args[0], a.settings.GetString("file"))), "specify only one topology file")
	}
	a.settings.Set("file", args[0])
	a.session.File = homePath(args[0], a.env)
	return nil
}

// topologyHead matches a line by which a topology is known even if it has a mistake. A saved plan is JSON, and has no such line.
var topologyHead = regexp.MustCompile(`(?m)^(kind:[\pZ\p{Cf}]*["']?Topology\b|apiVersion:[\pZ\p{Cf}]*["']?quorate\.dev/)`)

// isTopology tells a topology from a saved plan. A file that cannot be read, or is neither, is no topology.
func isTopology(file string) bool {
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() || info.Size() > planLimit {
		return false
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return false
	}
	data = regions.InUTF8(data)
	var head struct {
		Kind string `yaml:"kind"`
	}
	return topologyHead.Match(data) || yaml.Unmarshal(data, &head) == nil && head.Kind == "Topology"
}

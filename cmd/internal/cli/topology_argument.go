package cli

import (
	"fmt"
	"os"
	"regexp"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/texts"
)

// useTopologyArg treats the command's optional argument as the value of -f.
func (a *app) useTopologyArg(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if cmd.Flags().Changed("file") {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("two topology files were specified: %s as an argument, and %s with -f",
			args[0], a.settings.GetString("file"))), "specify only one topology file")
	}
	a.settings.Set("file", args[0])
	a.session.File = expandHomeDir(args[0], a.env)
	a.hasTopologyArg = true
	a.completeSuggestions(cmd)
	return nil
}

// topologyHeaderPattern recognises a topology file even if it is not valid YAML. A saved plan is JSON and never matches.
var topologyHeaderPattern = regexp.MustCompile(`(?m)^(kind:[\pZ\p{Cf}]*["']?Topology\b|apiVersion:[\pZ\p{Cf}]*["']?quorate\.dev/)`)

// isTopologyFile distinguishes a topology file from a saved plan. It returns false for an unreadable or unrecognised file.
func isTopologyFile(file string) bool {
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() || info.Size() > maxPlanFileSize {
		return false
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return false
	}
	data = texts.Decode(data)
	var head struct {
		Kind string `yaml:"kind"`
	}
	return topologyHeaderPattern.Match(data) || yaml.Unmarshal(data, &head) == nil && head.Kind == "Topology"
}

package cli

import (
	"encoding/json"
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/planner"
)

// versionLine is what `quorate version` and `quorate --version` print.
func versionLine() string {
	return fmt.Sprintf("quorate %s (%s, %s/%s)\n", Version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

func versionCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Long:    "Print the version of quorate, the Go version it was built with, and its platform.",
		Example: "  quorate version\n  quorate version --output json",
		Args:    noArguments,
		RunE: func(*cobra.Command, []string) error {
			if !a.wantsJSON() {
				_, err := fmt.Fprint(a.out, versionLine())
				return err
			}
			return json.NewEncoder(a.out).Encode(map[string]string{
				"format_version": planner.FormatVersion, "version": Version, "go": runtime.Version(),
				"platform": runtime.GOOS + "/" + runtime.GOARCH,
			})
		},
	}
}

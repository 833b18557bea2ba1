package cli

import (
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/planner"
)

const unknownVersion = "devel"

// resolveVersion prefers the linker's version to the module version, which `go install` derives from the git tag or commit. init uses the
// version as an image tag, which cannot contain the plus sign of Go's "+dirty".
func resolveVersion(linked string, info *debug.BuildInfo) string {
	if linked != unknownVersion || !strings.HasPrefix(info.Main.Version, "v") {
		return linked
	}
	return strings.ReplaceAll(info.Main.Version, "+", "-")
}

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

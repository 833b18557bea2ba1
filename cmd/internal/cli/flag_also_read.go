package cli

import (
	"path/filepath"

	"github.com/spf13/pflag"
)

// flagAlsoRead names directories outside the Git work tree that the topology may reference. QUORATE_ALSO_READ also sets it, separated as in
// PATH. Settings files and drill files cannot, because they may come from the same source as the topology.
const flagAlsoRead = "also-read"

func addAlsoReadFlag(flags *pflag.FlagSet) {
	flags.StringArray(flagAlsoRead, nil, "allow the topology to reference files in this `directory`, outside its Git work tree "+
		"(repeatable; does not apply to patches and components)")
}

// extraReadableDirs returns the directories allowed by --also-read or QUORATE_ALSO_READ.
func (a *app) extraReadableDirs(flags *pflag.FlagSet) []string {
	dirs, err := flags.GetStringArray(flagAlsoRead)
	if err != nil || len(dirs) == 0 {
		dirs = filepath.SplitList(a.settings.GetString(flagAlsoRead))
	}
	out := make([]string, len(dirs))
	for i, dir := range dirs {
		out[i] = expandHomeDir(dir, a.env)
	}
	return out
}

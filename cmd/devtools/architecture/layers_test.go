package architecture

import (
	"path"
	"slices"
	"strings"
)

const modulePath = "quorate.dev/quorate"

// topLevel lists the top-level directories from the bottom up. A package imports only from its own directory and from earlier rows.
func topLevel() [][]string {
	return [][]string{{"internal", "docs"}, {"regions"}, {"dns", "kustomize"}, {"planner"}, {"cmd"}}
}

// levelOf returns a package's top-level directory and its row in topLevel, or -1.
func levelOf(pkg string) (directory string, level int) {
	directory, _, _ = strings.Cut(pkg, "/")
	return directory, slices.IndexFunc(topLevel(), func(row []string) bool { return slices.Contains(row, directory) })
}

// layerKind is a package's role, which determines the rules that apply to it.
type layerKind string

const (
	layerPure        layerKind = "pure"    // no I/O, clock or randomness
	layerEngine      layerKind = "engine"  // acts through the interfaces that it declares
	layerAdapter     layerKind = "adapter" // wraps an external system
	layerOutput      layerKind = "output"  // formats results
	layerCommand     layerKind = "command" // the rest of the CLI
	layerTestSupport layerKind = "support" // not part of the binary
)

// layerDirectories assigns the directories, with everything below them, to layers. The longest one that matches applies, and all other
// packages are pure.
func layerDirectories() map[layerKind][]string {
	return map[layerKind][]string{
		layerEngine: {
			"planner/rollout", "planner/simulator", "planner/drill", "planner/clock", "planner/database/dbclient",
			"planner/safety/collector", "dns/sync", "dns/matrix", "internal/timers",
		},
		layerAdapter: {
			"regions/kube", "regions/reach", "kustomize/build", "kustomize/tree", "dns/serve", "dns/query", "dns/rfc2136", "dns/stub",
			"internal/atomicfile",
		},
		layerOutput:      {"cmd/internal/view", "cmd/internal/report", "cmd/internal/condition"},
		layerCommand:     {"cmd"},
		layerTestSupport: {"cmd/devtools", "cmd/internal/e2e", "dns/dnstest", "regions/kube/kubefake", "internal/sampling"},
	}
}

func layerOf(pkg string) layerKind {
	kind, longest := layerPure, 0
	for candidate, directories := range layerDirectories() {
		for _, directory := range directories {
			if isWithinLibrary(directory, pkg) && len(directory) > longest {
				kind, longest = candidate, len(directory)
			}
		}
	}
	return kind
}

// mayImport reports whether a layer may import a package of another layer. Every layer but the pure one may use the plumbing in internal.
func (k layerKind) mayImport(pkg string) bool {
	target := layerOf(pkg)
	switch {
	case k == layerTestSupport || target == layerPure:
		return true
	case k == layerPure || target == layerTestSupport:
		return false
	case k == layerCommand || strings.HasPrefix(pkg, "internal/"):
		return true
	}
	return target != layerAdapter && k != layerAdapter
}

// wiringFiles lists the files that may construct adapters. The rest of the CLI may use only their values and errors.
func wiringFiles() []string {
	return []string{"cmd/internal/session/*", "cmd/internal/dnsservers/*", "cmd/internal/cli/wire*.go"}
}

// constructorPrefixes lists the name prefixes of functions that construct an adapter.
func constructorPrefixes() []string {
	return []string{"New", "Open", "Listen", "Dial", "Connect", "Start"}
}

// restrictedLibrary is a library that only some packages may import directly.
type restrictedLibrary struct {
	library  string // import path, including subpackages
	packages []string
	reason   string
}

// restrictedLibraries lists the libraries that are confined to a few packages, so that they stay cheap to replace.
func restrictedLibraries() []restrictedLibrary {
	commands := []string{"cmd/quorate", "cmd/internal/..."}
	return []restrictedLibrary{
		{
			"k8s.io/client-go", []string{
				"regions/kube", "dns/*", "cmd/internal/cli", "cmd/internal/session", "cmd/internal/dnsservers", "cmd/internal/e2e/...",
				"cmd/devtools/bench", "cmd/internal/podlogs", "regions/kube/kubefake",
			}, "only adapters talk to clusters",
		},
		{
			"sigs.k8s.io/kustomize/api",
			[]string{"kustomize/build", "cmd/internal/e2e/flux"},
			"krusty changes process-wide state: one door, one lock",
		},
		{
			"github.com/miekg/dns",
			[]string{"dns/*", "dns/dnstest/servers", "cmd/internal/e2e/..."},
			"only the adapters below dns speak the wire format",
		},
		{"go.etcd.io/bbolt", []string{"cmd/internal/podtools"}, "only helper pods open a database's files"},
		{"github.com/spf13/viper", []string{"cmd/internal/cli"}, "its keys ignore case: it reads settings, nothing else"},
		{"github.com/spf13/cobra", commands, "only cmd has a command line"},
		{
			"testing", []string{
				"dns/dnstest/...", "cmd/internal/e2e/...", "internal/sampling",
			}, "only packages for tests know that they are tested",
		},
	}
}

// impureImports lists the imports that are forbidden in pure packages. A trailing slash matches all subpackages.
func impureImports() []string {
	return []string{
		"os", "os/", "syscall", "path/filepath", "net/http", "net/http/", "crypto/rand", "math/rand", "math/rand/",
		"k8s.io/client-go/", "sigs.k8s.io/kustomize/api/", "github.com/miekg/dns", "github.com/spf13/",
	}
}

// impureSymbols lists, by package, the symbols that are forbidden in pure packages although the import is allowed.
func impureSymbols() map[string][]string {
	return map[string][]string{
		"time": {"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"},
		"net": {
			"Dial", "DialTimeout", "DialIP", "DialTCP", "DialUDP", "DialUnix", "Dialer", "Listen", "ListenPacket", "ListenTCP", "ListenUDP",
			"ListenConfig", "LookupAddr", "LookupCNAME", "LookupHost", "LookupIP", "LookupMX", "LookupNS", "LookupPort", "LookupSRV",
			"LookupTXT", "Resolver", "DefaultResolver", "ResolveIPAddr", "ResolveTCPAddr", "ResolveUDPAddr", "Interfaces", "InterfaceAddrs",
		},
	}
}

// matchesPattern reports whether a package path, relative to the module, matches the pattern.
func matchesPattern(pattern, pkg string) bool {
	if pattern == "..." {
		return true
	}
	if prefix, ok := strings.CutSuffix(pattern, "/..."); ok {
		return pkg == prefix || strings.HasPrefix(pkg, prefix+"/")
	}
	ok, err := path.Match(pattern, pkg)
	return err == nil && ok
}

func matchesAnyPattern(patterns []string, pkg string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return matchesPattern(p, pkg) })
}

// isWithinLibrary reports whether an import path is the library or one of its subpackages.
func isWithinLibrary(library, imported string) bool {
	return imported == library || strings.HasPrefix(imported, strings.TrimSuffix(library, "/")+"/")
}

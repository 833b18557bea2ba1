package architecture

import (
	"path"
	"slices"
	"strings"
)

const modulePath = "quorate.dev/quorate"

// layerKind is a package's role, which determines the rules that apply to it.
type layerKind string

const (
	layerPure        layerKind = "pure"    // no I/O, clock or randomness
	layerEngine      layerKind = "engine"  // acts through the interfaces that it declares
	layerAdapter     layerKind = "adapter" // wraps an external system
	layerCommand     layerKind = "command" // part of the CLI
	layerTestSupport layerKind = "support" // used only by tests
)

// layerRule assigns a role to the matching packages, and lists the repository's packages that they may import. Patterns follow
// path.Match; a trailing "/..." also matches all subpackages.
type layerRule struct {
	packages string
	kind     layerKind
	imports  []string
}

// layerRules returns the layer table. The first matching row applies.
func layerRules() []layerRule {
	core := []string{
		"regions", "regions/certificates", "dns", "kustomize", "kustomize/answers", "internal/profiles", "kustomize/lint", "planner",
		"internal/*",
	}
	running := append(slices.Clone(core), "planner/clock", "planner/journal", "planner/rollout", "planner/fleet", "planner/drill",
		"planner/access", "planner/preflight")
	all := append(slices.Clone(running), "atomicfile", "docs/*", "cmd/internal/*", "regions/*", "kustomize/*", "dns/*")
	return []layerRule{
		{"atomicfile", layerAdapter, nil},
		{"internal/sampling", layerTestSupport, nil},
		{"internal/kubefake", layerTestSupport, nil},

		{"internal/lists", layerPure, nil},
		{"internal/redact", layerPure, nil},
		{"internal/yamlalias", layerPure, nil},
		{"internal/shellscript", layerPure, nil},
		{"regions/addresses", layerPure, nil},
		{"internal/survival", layerPure, nil},
		{"internal/judge", layerPure, nil},
		{"internal/evidence", layerPure, nil},
		{"internal/lifecycle", layerPure, nil},
		{"internal/disruption", layerPure, []string{"internal/lifecycle"}},
		{"regions", layerPure, []string{
			"internal/profiles", "internal/hooks", "regions/addresses", "internal/survival", "internal/lifecycle",
		}},
		{"regions/edit", layerPure, []string{"regions"}},
		{"regions/discover", layerPure, []string{
			"regions", "internal/profiles", "internal/hooks", "regions/addresses",
		}},
		{"regions/certificates", layerPure, []string{"regions", "internal/profiles"}},
		{"regions/kube", layerAdapter, []string{
			"regions", "regions/addresses", "regions/certificates", "regions/discover", "internal/hooks", "internal/loadbalancer",
			"internal/drains",
		}},
		{"regions/reach", layerAdapter, nil},

		{"internal/hooks", layerPure, []string{"internal/survival", "internal/shellscript"}},
		{"internal/profiles", layerPure, []string{"internal/hooks"}},
		{"internal/loadbalancer", layerPure, []string{"regions"}},
		{"internal/replicas", layerPure, []string{"regions"}},
		{"internal/quorum", layerPure, []string{"regions", "internal/hooks"}},
		{"internal/participation", layerPure, []string{"regions", "internal/hooks", "internal/quorum"}},
		{"internal/manifest", layerPure, []string{
			"regions", "internal/profiles", "internal/hooks", "internal/survival", "internal/shellscript", "kustomize/startup",
		}},
		{"internal/hostnetwork", layerPure, []string{"regions", "regions/addresses", "internal/manifest"}},
		{"internal/drains", layerPure, []string{"regions"}},
		{"kustomize", layerPure, []string{
			"regions", "regions/certificates", "internal/profiles", "internal/hooks", "internal/manifest", "internal/drains",
			"internal/scripts",
		}},
		{"kustomize/answers", layerPure, []string{"regions", "kustomize", "internal/hooks", "internal/survival"}},
		{"internal/leadership", layerPure, []string{"regions", "kustomize/answers", "internal/hooks"}},
		{"kustomize/lint", layerPure, []string{"regions", "kustomize", "internal/profiles"}},
		{"kustomize/startup", layerPure, []string{"internal/profiles", "internal/hooks"}},
		{"kustomize/adopt", layerPure, []string{"regions", "internal/profiles", "kustomize/startup", "internal/manifest"}},
		{"kustomize/build", layerAdapter, []string{"regions", "kustomize"}},
		{"kustomize/tree", layerAdapter, []string{"regions", "kustomize", "atomicfile"}},

		{"dns", layerPure, []string{"regions"}},
		{"dns/dnstest", layerTestSupport, []string{"regions", "dns"}},
		{"dns/dnstest/servers", layerTestSupport, nil},
		{"dns/sync", layerEngine, []string{"regions", "dns"}},
		{"dns/matrix", layerEngine, []string{"regions", "dns"}},
		{"dns/serve", layerAdapter, []string{"regions", "dns", "atomicfile", "internal/loadbalancer"}},
		{"dns/*", layerAdapter, []string{"regions", "dns"}},

		{"planner", layerPure, []string{
			"regions", "regions/certificates", "dns", "kustomize", "kustomize/answers", "kustomize/startup", "internal/*",
		}},
		{"internal/dbconfig", layerPure, []string{"regions", "internal/hooks"}},
		{"internal/archive", layerPure, []string{"regions", "internal/hooks", "internal/dbconfig"}},
		{"internal/dbimport", layerPure, []string{"internal/hooks", "internal/dbconfig"}},
		{"internal/accounts", layerPure, []string{"regions", "dns", "internal/dbconfig", "internal/endpoints"}},
		{"internal/sharedsecret", layerPure, nil},
		{"internal/endpoints", layerPure, []string{"regions", "internal/hooks", "internal/dbconfig"}},
		{"internal/scripts", layerPure, []string{"regions", "internal/hooks", "internal/profiles"}},
		{"internal/diagnosis", layerPure, []string{"regions"}},
		{"internal/ownership", layerPure, []string{"regions", "planner"}},
		{"internal/safety", layerPure, []string{"regions", "planner", "internal/quorum", "internal/evidence"}},
		{"planner/access", layerPure, []string{"regions", "internal/drains"}},
		{"planner/preflight", layerPure, []string{"regions", "regions/addresses", "internal/hostnetwork"}},
		{"planner/journal", layerEngine, []string{"planner"}},
		{"planner/clock", layerEngine, nil},
		{"internal/dbclient", layerEngine, append(slices.Clone(core), "planner/clock")},
		{"internal/evictions", layerEngine, []string{
			"regions", "internal/drains", "planner", "planner/clock", "planner/journal", "planner/rollout",
		}},
		{"internal/collector", layerEngine, core},
		{"internal/restoredrill", layerEngine, []string{"regions", "internal/archive", "planner/drill"}},
		{"internal/writeaudit", layerEngine, []string{"internal/hooks", "planner/drill"}},
		{"planner/rollout", layerEngine, append(slices.Clone(core), "planner/clock", "planner/journal")},
		{"planner/fleet", layerEngine, append(slices.Clone(core), "kustomize/startup", "planner/clock", "planner/journal",
			"planner/rollout")},
		{"planner/drill", layerEngine, append(slices.Clone(core), "planner/journal", "planner/rollout", "planner/clock")},
		{"planner/rollout/*", layerTestSupport, running},
		{"planner/*", layerTestSupport, core},

		{"docs/schema", layerPure, nil},
		{"docs/reference", layerPure, nil},
		{"docs/guides", layerPure, nil},
		{"cmd/quorate", layerCommand, []string{"cmd/internal/cli"}},
		{"cmd/internal/architecture", layerTestSupport, nil},
		{"cmd/devtools/*", layerTestSupport, []string{"..."}},
		{"cmd/internal/e2e/...", layerTestSupport, []string{"..."}},
		{"cmd/internal/confinedfs", layerCommand, nil},
		{"cmd/internal/dnsservers", layerCommand, append(slices.Clone(running), "regions/kube", "dns/*")},
		{"cmd/internal/clusterdns", layerCommand, []string{"regions", "regions/kube", "dns", "dns/stub", "planner/preflight"}},
		{"cmd/internal/drillprobe", layerCommand, append(slices.Clone(running), "dns/query", "cmd/internal/extcommand")},
		{"cmd/internal/failure", layerCommand, nil},
		{"cmd/internal/explain", layerCommand, []string{"docs/reference", "docs/guides"}},
		{"cmd/internal/podlogs", layerCommand, []string{"regions", "cmd/internal/failure"}},
		{"cmd/internal/gitsync", layerCommand, []string{"regions"}},
		{"cmd/internal/certissuer", layerCommand, append(slices.Clone(running), "regions/kube", "cmd/internal/failure")},
		{"cmd/internal/podtools", layerCommand, []string{"atomicfile"}},
		{"cmd/internal/helperpod", layerCommand, append(slices.Clone(running), "regions/kube", "cmd/internal/podtools",
			"cmd/internal/snapshotfile")},
		{"cmd/internal/extcommand", layerCommand, nil},
		{"cmd/internal/terraform", layerCommand, []string{
			"regions", "dns", "kustomize", "planner", "internal/endpoints", "internal/accounts",
		}},
		{"cmd/internal/netcheck", layerCommand, []string{
			"regions", "regions/kube", "dns", "planner", "planner/preflight",
			"planner/rollout", "internal/loadbalancer", "cmd/internal/failure",
		}},
		{"cmd/internal/monitor", layerCommand, append(slices.Clone(running), "cmd/internal/view", "cmd/internal/condition",
			"cmd/internal/diskusage")},
		{"cmd/internal/webhook", layerCommand, append(slices.Clone(running), "regions/kube")},
		{"cmd/internal/session", layerCommand, all},
		{"cmd/internal/profiletest", layerCommand, all},
		{"cmd/internal/cli", layerCommand, all},
		{"cmd/internal/...", layerCommand, append(slices.Clone(running), "cmd/internal/*", "dns/matrix", "regions/edit",
			"regions/discover")},
	}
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
				"cmd/devtools/bench", "cmd/internal/podlogs", "internal/kubefake",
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
				"dns/dnstest/...", "planner/*", "planner/rollout/*", "cmd/internal/e2e/...", "internal/sampling",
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

func findLayerRule(table []layerRule, pkg string) (layerRule, bool) {
	i := slices.IndexFunc(table, func(l layerRule) bool { return matchesPattern(l.packages, pkg) })
	if i < 0 {
		return layerRule{}, false
	}
	return table[i], true
}

// isWithinLibrary reports whether an import path is the library or one of its subpackages.
func isWithinLibrary(library, imported string) bool {
	return imported == library || strings.HasPrefix(imported, strings.TrimSuffix(library, "/")+"/")
}

package architecture

import (
	"path"
	"slices"
	"strings"
)

const modulePath = "quorate.dev/quorate"

// kind is a package's role, which determines the rules that apply to it.
type kind string

const (
	pure    kind = "pure"    // no I/O, clock or randomness
	engine  kind = "engine"  // acts through the interfaces that it declares
	adapter kind = "adapter" // wraps an external system
	command kind = "command" // part of the CLI
	support kind = "support" // used only by tests
)

// layer assigns a role to the matching packages, and lists the repository's packages that they may import. Patterns follow path.Match; a
// trailing "/..." also matches all subpackages.
type layer struct {
	packages string
	kind     kind
	imports  []string
}

// layers returns the layer table. The first matching row applies.
func layers() []layer {
	core := []string{
		"regions", "regions/certificates", "dns", "kustomize", "kustomize/answers", "kustomize/profiles", "kustomize/lint", "planner",
		"internal/*",
	}
	running := append(slices.Clone(core), "planner/clock", "planner/journal", "planner/rollout", "planner/fleet", "planner/drill",
		"planner/access", "planner/preflight")
	all := append(slices.Clone(running), "atomicfile", "docs/schema", "cmd/internal/*", "regions/*", "kustomize/*", "dns/*")
	return []layer{
		{"atomicfile", adapter, nil},
		{"internal/sampling", support, nil},

		{"regions/addresses", pure, nil},
		{"internal/survival", pure, nil},
		{"regions", pure, []string{"kustomize/profiles", "regions/addresses", "internal/survival"}},
		{"regions/edit", pure, []string{"regions"}},
		{"regions/discover", pure, []string{"regions", "regions/addresses"}},
		{"regions/certificates", pure, []string{"regions", "kustomize/profiles"}},
		{"regions/kube", adapter, []string{"regions", "regions/addresses", "regions/discover"}},
		{"regions/reach", adapter, nil},

		{"internal/hooks", pure, []string{"internal/survival"}},
		{"kustomize/profiles", pure, []string{"internal/hooks"}},
		{"internal/replicas", pure, []string{"regions"}},
		{"internal/manifest", pure, []string{"regions", "kustomize/profiles", "kustomize/startup"}},
		{"kustomize", pure, []string{"regions", "regions/certificates", "kustomize/profiles", "internal/hooks", "internal/manifest"}},
		{"kustomize/answers", pure, []string{"regions", "kustomize"}},
		{"kustomize/lint", pure, []string{"regions", "kustomize", "kustomize/profiles"}},
		{"kustomize/startup", pure, []string{"kustomize/profiles"}},
		{"kustomize/adopt", pure, []string{"regions", "kustomize/profiles", "kustomize/startup", "internal/manifest"}},
		{"kustomize/build", adapter, []string{"regions", "kustomize"}},
		{"kustomize/tree", adapter, []string{"regions", "kustomize", "atomicfile"}},

		{"dns", pure, []string{"regions"}},
		{"dns/dnstest", support, []string{"regions", "dns"}},
		{"dns/dnstest/servers", support, nil},
		{"dns/sync", engine, []string{"regions", "dns"}},
		{"dns/matrix", engine, []string{"regions", "dns"}},
		{"dns/serve", adapter, []string{"regions", "dns", "atomicfile"}},
		{"dns/*", adapter, []string{"regions", "dns"}},

		{"planner", pure, []string{
			"regions", "regions/certificates", "dns", "kustomize", "kustomize/answers", "kustomize/startup", "internal/*",
		}},
		{"planner/access", pure, []string{"regions"}},
		{"planner/preflight", pure, []string{"regions", "regions/addresses"}},
		{"planner/journal", engine, []string{"planner"}},
		{"planner/clock", engine, nil},
		{"internal/dbclient", engine, append(slices.Clone(core), "planner/clock")},
		{"planner/rollout", engine, append(slices.Clone(core), "planner/clock", "planner/journal")},
		{"planner/fleet", engine, append(slices.Clone(core), "kustomize/startup", "planner/clock", "planner/journal", "planner/rollout")},
		{"planner/drill", engine, append(slices.Clone(core), "planner/journal", "planner/rollout", "planner/clock")},
		{"planner/rollout/*", support, running},
		{"planner/*", support, core},

		{"docs/schema", pure, nil},
		{"cmd/quorate", command, []string{"cmd/internal/cli"}},
		{"cmd/internal/architecture", support, nil},
		{"cmd/devtools/*", support, []string{"..."}},
		{"cmd/internal/e2e/...", support, []string{"..."}},
		{"cmd/internal/bench", support, []string{"..."}},
		{"cmd/internal/border", command, nil},
		{"cmd/internal/nameservers", command, append(slices.Clone(running), "regions/kube", "dns/*")},
		{"cmd/internal/clusterdns", command, []string{"regions", "regions/kube", "dns", "dns/stub", "planner/preflight"}},
		{"cmd/internal/drills", command, append(slices.Clone(running), "dns/query", "cmd/internal/programs")},
		{"cmd/internal/failure", command, nil},
		{"cmd/internal/issuing", command, append(slices.Clone(running), "regions/kube", "cmd/internal/failure")},
		{"cmd/internal/programs", command, nil},
		{"cmd/internal/netcheck", command, []string{"regions", "regions/kube", "dns", "planner", "planner/preflight", "planner/rollout"}},
		{"cmd/internal/fieldsgen", command, []string{"docs/schema"}},
		{"cmd/internal/session", command, all},
		{"cmd/internal/cli", command, all},
		{"cmd/internal/...", command, append(slices.Clone(running), "cmd/internal/*", "dns/matrix", "regions/edit", "regions/discover")},
	}
}

// wiring lists the files that may construct adapters. The rest of the CLI may use only their values and errors.
func wiring() []string {
	return []string{"cmd/internal/session/*", "cmd/internal/nameservers/*", "cmd/internal/cli/wire*.go"}
}

// constructors lists the name prefixes of functions that construct an adapter.
func constructors() []string { return []string{"New", "Open", "Listen", "Dial", "Connect", "Start"} }

// door is a library that only some packages may import directly.
type door struct {
	library  string // import path, including subpackages
	packages []string
	why      string
}

// doors lists the libraries that are confined to a few packages, so that they stay cheap to replace.
func doors() []door {
	commands := []string{"cmd/quorate", "cmd/internal/..."}
	return []door{
		{
			"k8s.io/client-go", []string{
				"regions/kube", "dns/*", "cmd/internal/cli", "cmd/internal/session", "cmd/internal/nameservers", "cmd/internal/e2e/...",
				"cmd/internal/bench",
			}, "only adapters talk to clusters",
		},
		{"sigs.k8s.io/kustomize/api", []string{"kustomize/build"}, "krusty changes process-wide state: one door, one lock"},
		{
			"github.com/miekg/dns",
			[]string{"dns/*", "dns/dnstest/servers", "cmd/internal/e2e/..."},
			"only the adapters below dns speak the wire format",
		},
		{"github.com/spf13/viper", []string{"cmd/internal/cli"}, "its keys ignore case: it reads settings, nothing else"},
		{"github.com/spf13/cobra", commands, "only cmd has a command line"},
		{
			"testing", []string{
				"dns/dnstest/...", "planner/*", "planner/rollout/*", "cmd/internal/e2e/...", "internal/sampling",
			}, "only packages for tests know that they are tested",
		},
	}
}

// impure lists the imports that are forbidden in pure packages. A trailing slash matches all subpackages.
func impure() []string {
	return []string{
		"os", "os/", "syscall", "path/filepath", "net/http", "net/http/", "crypto/rand", "math/rand", "math/rand/",
		"k8s.io/client-go/", "sigs.k8s.io/kustomize/api/", "github.com/miekg/dns", "github.com/spf13/",
	}
}

// impureUses lists, by package, the symbols that are forbidden in pure packages although the import is allowed.
func impureUses() map[string][]string {
	return map[string][]string{
		"time": {"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"},
		"net": {
			"Dial", "DialTimeout", "DialIP", "DialTCP", "DialUDP", "DialUnix", "Dialer", "Listen", "ListenPacket", "ListenTCP", "ListenUDP",
			"ListenConfig", "LookupAddr", "LookupCNAME", "LookupHost", "LookupIP", "LookupMX", "LookupNS", "LookupPort", "LookupSRV",
			"LookupTXT", "Resolver", "DefaultResolver", "ResolveIPAddr", "ResolveTCPAddr", "ResolveUDPAddr", "Interfaces", "InterfaceAddrs",
		},
	}
}

// matches reports whether a package path, relative to the module, matches the pattern.
func matches(pattern, pkg string) bool {
	if pattern == "..." {
		return true
	}
	if below, ok := strings.CutSuffix(pattern, "/..."); ok {
		return pkg == below || strings.HasPrefix(pkg, below+"/")
	}
	ok, err := path.Match(pattern, pkg)
	return err == nil && ok
}

func matchesAny(patterns []string, pkg string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return matches(p, pkg) })
}

func layerOf(table []layer, pkg string) (layer, bool) {
	i := slices.IndexFunc(table, func(l layer) bool { return matches(l.packages, pkg) })
	if i < 0 {
		return layer{}, false
	}
	return table[i], true
}

// below reports whether an import path is the library or one of its subpackages.
func below(library, imported string) bool {
	return imported == library || strings.HasPrefix(imported, strings.TrimSuffix(library, "/")+"/")
}

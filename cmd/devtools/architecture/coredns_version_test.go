package architecture

import (
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/mod/semver"
)

// minCoreDNSVersion fixes CVE-2026-86003 and CVE-2026-82399: older versions forward untrusted updates and can run out of memory.
const minCoreDNSVersion = "v1.14.7"

// coreDNSVersionPattern matches the version after a CoreDNS image or module name.
var coreDNSVersionPattern = regexp.MustCompile(`(?i)\bcoredns[:@ ]v?(1\.[0-9]+\.[0-9]+)\b`)

// Users copy versions from manifests, examples and guides, and then run them for years.
func TestNoVulnerableCoreDNSVersions(t *testing.T) {
	found := 0
	err := fs.WalkDir(repoFS{}, ".", func(file string, entry fs.DirEntry, err error) error {
		switch name := path.Base(file); {
		case err != nil:
			return err
		case entry.IsDir() && (name == "bin" || name == "node_modules" || strings.HasPrefix(name, ".") && name != "."):
			return fs.SkipDir
		case entry.IsDir() || !strings.Contains(".go .md .mod .yaml .txtar .golden", path.Ext(name)) || path.Ext(name) == "":
			return nil
		}
		data, err := fs.ReadFile(repoFS{}, file)
		for _, match := range coreDNSVersionPattern.FindAllSubmatch(data, -1) {
			found++
			if version := "v" + string(match[1]); semver.Compare(version, minCoreDNSVersion) < 0 {
				t.Errorf("%s mentions CoreDNS %s, but the oldest supported version is %s", file, version, minCoreDNSVersion)
			}
		}
		return err
	})
	if err != nil || found == 0 {
		t.Errorf("%d versions were found: %v", found, err)
	}
}

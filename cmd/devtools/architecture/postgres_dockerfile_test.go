package architecture

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

const postgresDockerfile = "docs/examples/postgres/Dockerfile"

func mustReadRepoFile(t *testing.T, name string) string {
	t.Helper()
	text, err := fs.ReadFile(repoFS{}, name)
	assert.NilError(t, err)
	return string(text)
}

// TestPatroniNewestIsInDockerfile compares the same pins with the packages that the container tests run.
func TestManualNamesTheDockerfilesVersions(t *testing.T) {
	pins := regexp.MustCompile(`(?m)^ARG (patroni|pgbackrest)_version=([\d.]+)-`).
		FindAllStringSubmatch(mustReadRepoFile(t, postgresDockerfile), -1)
	assert.Equal(t, len(pins), 2)
	for _, pin := range pins {
		assert.Check(t, strings.Contains(strings.ToLower(mustReadRepoFile(t, "docs/guides/postgres.md")), pin[1]+" "+pin[2]), pin[0])
	}
}

func TestDockerfileCompilesTheModuleLikeTheTestImages(t *testing.T) {
	command := regexp.MustCompile(`cc( -\S+)+ `)
	found := command.FindString(mustReadRepoFile(t, postgresDockerfile))
	assert.Assert(t, found != "")
	assert.Equal(t, command.FindString(mustReadRepoFile(t, ".ci/postgres-image")), found)
}

// The Dockerfile's commands run with the real apt and dpkg, but in a temporary root and with local repositories of empty packages.
func TestDockerfileInstallsItsPinsOrFails(t *testing.T) {
	if _, err := exec.LookPath("apt-get"); err != nil {
		t.Skip("needs apt")
	}
	const patroni, pgbackrest = "patroni=4.1.5-1.pgdg13+1", "pgbackrest=2.60.0-1.pgdg13+1"
	debian := []string{"ca-certificates=1", "python3-etcd=1", "python3-psycopg2=1", "patroni=4.0.7-3~deb13u1", "pgbackrest=2.55.1-1"}
	later := []string{"patroni=4.9.0-1.pgdg13+1", "pgbackrest=2.99.0-1.pgdg13+1"}
	for name, c := range map[string]struct {
		current, archive []string
		builds           bool
	}{
		"current":                 {[]string{patroni, pgbackrest}, nil, true},
		"only in the archive":     {later, []string{patroni, pgbackrest, later[0], later[1], "python3-psycopg2=2~beta1"}, true},
		"pgBackRest is withdrawn": {later, []string{patroni}, false},
		"Patroni is withdrawn":    {later, []string{pgbackrest}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := newAptRoot(t)
			writeAptRepository(t, root+"/debian", "trixie", debian)
			writeAptRepository(t, root+"/current", "trixie-pgdg", c.current)
			writeAptRepository(t, root+"/archive", "trixie-pgdg-archive", c.archive)
			output, err := runDockerfile(t, root)
			assert.Equal(t, err == nil, c.builds, output)
			installed, _ := exec.Command("dpkg-query", "--admindir="+root+"/var/lib/dpkg", "--show", "--showformat=${Package}=${Version} ",
				"patroni", "pgbackrest", "python3-psycopg2").Output() // it fails if a package is missing
			want := map[bool]string{true: patroni + " " + pgbackrest + " python3-psycopg2=1 "}
			assert.Equal(t, string(installed), want[c.builds], output)
		})
	}
}

func writeExecutables(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		assert.NilError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		assert.NilError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755))
	}
}

// newAptRoot has the sources and the server of PostgreSQL's official image.
func newAptRoot(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	writeExecutables(t, root, map[string]string{
		"apt.conf": fmt.Sprintf(`Dir "%s"; Dir::State::status "%[1]s/var/lib/dpkg/status"; APT::Sandbox::User "root";
			DPkg::Options {"--root=%[1]s"; "--log=/dev/null"; "--force-not-root"; "--force-bad-path"; "--force-unsafe-io";};`, root),
		"etc/apt/sources.list.d/base.list": fmt.Sprintf("deb [trusted=yes] file:%s/debian trixie main\n"+
			"deb [trusted=yes] file:%[1]s/current trixie-pgdg main\n", root),
		"var/lib/dpkg/status": "", "usr/bin/postgres": "#!/bin/sh\necho 17\n",
	})
	for _, dir := range []string{
		"etc/apt/preferences.d", "etc/apt/apt.conf.d", "var/lib/apt/lists", "var/cache/apt/archives", "var/log/apt", "var/lib/dpkg/updates",
	} {
		assert.NilError(t, os.MkdirAll(filepath.Join(root, dir), 0o755))
	}
	return root
}

// writeAptRepository takes NAME=VERSION. Each package has one program, which prints its version as the real one does.
func writeAptRepository(t *testing.T, dir, suite string, packages []string) {
	t.Helper()
	index := ""
	for _, p := range packages {
		name, version, _ := strings.Cut(p, "=")
		upstream, _, _ := strings.Cut(version, "-")
		control := fmt.Sprintf("Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: test\nDescription: test\n", name, version)
		source := filepath.Join(dir, name+"_"+version)
		writeExecutables(t, source, map[string]string{
			"DEBIAN/control":  control,
			"usr/bin/" + name: "#!/bin/sh\necho " + strings.Replace(name, "pgbackrest", "pgBackRest", 1) + " " + upstream + "\n",
		})
		output, err := exec.Command("dpkg-deb", "-Znone", "--build", source).CombinedOutput()
		assert.NilError(t, err, string(output))
		deb, err := os.ReadFile(source + ".deb")
		assert.NilError(t, err)
		index += fmt.Sprintf("%sFilename: %s.deb\nSize: %d\nSHA256: %x\n\n", control, filepath.Base(source), len(deb), sha256.Sum256(deb))
	}
	arch, err := exec.Command("dpkg", "--print-architecture").Output()
	assert.NilError(t, err)
	file := "main/binary-" + strings.TrimSpace(string(arch)) + "/Packages"
	release := fmt.Sprintf("Codename: %s\nDate: Sat, 01 Jan 2000 00:00:00 UTC\nComponents: main\nArchitectures: %sSHA256:\n %x %d %s\n",
		suite, arch, sha256.Sum256([]byte(index)), len(index), file)
	writeExecutables(t, filepath.Join(dir, "dists", suite), map[string]string{file: index, "Release": release})
}

// runDockerfile runs the last stage's RUN instructions until one fails.
func runDockerfile(t *testing.T, root string) (output string, _ error) {
	t.Helper()
	archive := httptest.NewServer(http.FileServer(http.Dir(root + "/archive"))) // a file: source has no origin to pin
	defer archive.Close()
	local := strings.NewReplacer("\\\n", "", "https://apt-archive.postgresql.org/pub/repos/apt", archive.URL,
		"apt-archive.postgresql.org", "127.0.0.1",
		"signed-by=/usr/local/share/keyrings/postgres.gpg.asc", "trusted=yes", " /etc/", " "+root+"/etc/", " /var/", " "+root+"/var/")
	env := []string{"APT_CONFIG=" + root + "/apt.conf", "PATH=" + root + "/usr/bin:/usr/bin:/bin"}
	stages := strings.Split(mustReadRepoFile(t, postgresDockerfile), "\nFROM ")
	for line := range strings.Lines(local.Replace(stages[len(stages)-1])) {
		switch instruction, argument, _ := strings.Cut(strings.TrimSpace(line), " "); instruction {
		case "ARG":
			env = append(env, argument)
		case "RUN":
			outside := regexp.MustCompile(`://|[ =>'"]/\w`).FindString(strings.NewReplacer(root, "ROOT", archive.URL, "URL").Replace(argument))
			assert.Equal(t, outside, "", "the command would reach beyond the temporary root: %s", argument)
			cmd := exec.CommandContext(t.Context(), "sh", "-c", argument)
			cmd.Env = env
			text, err := cmd.CombinedOutput()
			if output += string(text); err != nil {
				return output, err
			}
		}
	}
	return output, nil
}

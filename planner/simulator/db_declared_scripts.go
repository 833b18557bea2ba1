package simulator

import (
	"maps"
	"strings"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/scripts"
	"quorate.dev/quorate/planner/rollout"
)

// This file simulates a profile's scripts. Their self-test passes.

const verbChecksums, verbSelfTest = "checksums", "self-test"

// configMapSyncDelay is the kubelet's default sync period.
const configMapSyncDelay = time.Minute

func simulatedScripts(declared *profiles.Scripts) *profiles.Scripts {
	if declared == nil {
		return nil
	}
	return &profiles.Scripts{
		ConfigMapSuffix: declared.ConfigMapSuffix, Checksums: *simulatedHook(&declared.Checksums, verbChecksums),
		SelfTest: *simulatedHook(&declared.SelfTest, verbSelfTest, "{cluster}"),
	}
}

// mountedScripts is a pod's copy of the ConfigMap.
type mountedScripts struct {
	files scripts.Files
	// checksums is the output for files, or empty before the first command.
	checksums string
	// outdatedSince is zero unless the ConfigMap was seen to differ.
	outdatedSince time.Time
}

// listChecksums first lets the kubelet catch up.
func (d *fakeDeclared) listChecksums(p *fakePod) rollout.ExecResult {
	var current scripts.Files
	for ref, object := range d.sim.clusters[p.id.Cluster].objects {
		if ref.IsBuiltinKind("ConfigMap") && ref.Name == scripts.Name(d.sim.topology, d.profile.Scripts) {
			current = scripts.FilesOf(object)
		}
	}
	switch m := &p.scripts; {
	case m.files == nil:
		*m = mountedScripts{files: current}
	case maps.Equal(m.files, current):
		m.outdatedSince = time.Time{}
	case m.outdatedSince.IsZero():
		m.outdatedSince = d.sim.now()
	case d.sim.since(m.outdatedSince) >= configMapSyncDelay:
		*m = mountedScripts{files: current}
		p.diagnose()
	}
	if p.scripts.checksums == "" {
		var out strings.Builder
		for name, content := range p.scripts.files {
			out.WriteString(scripts.Checksum(content) + "  " + name + "\n")
		}
		p.scripts.checksums = out.String()
	}
	return rollout.ExecResult{Stdout: p.scripts.checksums}
}

// mountedRestartVersion reads the ConfigMap if no command has listed the pod's files yet.
func (p *fakePod) mountedRestartVersion() string {
	if p.scripts.files != nil {
		return p.scripts.files[scripts.RestartVersionKey]
	}
	for _, object := range p.sim.clusters[p.id.Cluster].objects {
		data, _ := object["data"].(map[string]any)
		if version, found := data[scripts.RestartVersionKey].(string); found {
			return version
		}
	}
	return ""
}

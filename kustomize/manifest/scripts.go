package manifest

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/shellscript"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// The ways in which an editor or a checkout on Windows breaks a script.
const (
	causeLineEndings = "has Windows line endings (CRLF)"
	causeMark        = "starts with a byte order mark"

	hintScriptEncoding = "save the script as UTF-8 with LF line endings and no byte order mark, for example with `dos2unix`. To keep Git " +
		"from converting it, add `*.sh text eol=lf` to .gitattributes"
)

// configFile is one key of a ConfigMap or Secret.
type configFile struct{ kind, name, key, content string }

// configFilesOf returns the keys of a ConfigMap or Secret, sorted, and nil for any other object.
func configFilesOf(object map[string]any) []configFile {
	kind, encoded, plain := "ConfigMap", "binaryData", "data"
	if regions.IsKind(object, "Secret") {
		kind, encoded, plain = "Secret", "data", "stringData"
	} else if !regions.IsKind(object, kind) {
		return nil
	}
	contents := map[string]string{}
	for key, value := range nestedMap(object, encoded) {
		decoded, _ := base64.StdEncoding.DecodeString(fmt.Sprint(value)) // the API server reports invalid base64
		contents[key] = string(decoded)
	}
	for key, value := range nestedMap(object, plain) {
		contents[key], _ = value.(string)
	}
	return lists.Map(slices.Sorted(maps.Keys(contents)), func(key string) configFile {
		return configFile{kind, objectName(object), key, contents[key]}
	})
}

// interpreter returns the program in the file's #! line, or "".
func (f configFile) interpreter() string {
	const maxLine = 1024
	line, _, _ := strings.Cut(string(texts.Decode([]byte(f.content[:min(len(f.content), maxLine)]))), "\n")
	command, found := strings.CutPrefix(line, "#!")
	if words := shellscript.WithoutWrappers(strings.Fields(command)); found && len(words) > 0 {
		return words[0]
	}
	return ""
}

// isUTF16 also matches a file without a byte order mark, whose first character has a zero byte.
func (f configFile) isUTF16() bool {
	start := []byte(f.content[:min(len(f.content), 2)])
	return texts.IsUTF16(start) || slices.Contains(start, 0)
}

func (f configFile) isShellScript() bool {
	return shellscript.IsShell(cmp.Or(f.interpreter(), strings.TrimPrefix(path.Ext(f.key), ".")))
}

// launcher is what reads a script first.
type launcher int

const (
	byKernel      launcher = iota // reads the #! line
	byScript                      // a shell that tries the kernel, and reads the file itself if it does not start with #!
	byShell                       // sh FILE, or a script that sources it
	byStrictShell                 // sh -e FILE
)

// diagnose returns what is wrong with a script, or "". fatal is false if the script may still run.
func (f configFile) diagnose(by launcher) (cause string, fatal bool) {
	firstLine, _, _ := strings.Cut(f.content, "\n")
	switch {
	case f.isUTF16():
		return "is encoded as UTF-16", true
	case by < byShell && f.interpreter() != "" && strings.Contains(firstLine, "\r"):
		return causeLineEndings, true
	case (by >= byShell || f.isShellScript()) && shellscript.HasStrayCarriageReturn(f.content):
		return causeLineEndings, shellscript.HasStrayCarriageReturn(blankLinePattern.ReplaceAllString(f.content, ""))
	case strings.HasPrefix(f.content, "\ufeff"): // a shell fails only the first line
		return causeMark, by == byKernel || by == byStrictShell || !strings.HasPrefix(f.content, "\ufeff#")
	}
	return "", false
}

var blankLinePattern = regexp.MustCompile(`(?m)^[ \t]*\r$`)

// checkScriptFiles reports the scripts of a ConfigMap or Secret, except those in reported. It is not known whether anything runs them.
func checkScriptFiles(object map[string]any, reported []Finding) []Finding {
	var out []Finding
	for _, f := range configFilesOf(object) {
		// Other interpreters accept CRLF and a byte order mark.
		isUnreadable := slices.Contains([]string{".py", ".pl", ".rb", ".js", ".lua", ".sql"}, path.Ext(f.key)) &&
			f.isUTF16()
		if !isUnreadable && f.interpreter() == "" && !f.isShellScript() {
			continue
		}
		cause, _ := f.diagnose(byKernel)
		subject := f.key + " " + cause
		if cause != "" && !slices.ContainsFunc(reported, func(r Finding) bool { return r.Subject == subject }) {
			out = append(out, Finding{
				Code: load.CodeScriptEncoding, Kind: f.kind, Name: f.name, Subject: subject, Advisory: true, Hint: hintScriptEncoding,
				Message: texts.SafeLine("script " + subject + ", so it may not run"), content: sha256.Sum256([]byte(f.content)),
			})
		}
	}
	return out
}

// checkScripts follows the commands of each container into the scripts that it mounts.
func (w *Workload) checkScripts() []Finding {
	var out []Finding
	for _, c := range w.allContainers() {
		walker := scriptWalker{Workload: w, container: c, visited: map[string]bool{}}
		for _, argv := range w.commandsOf(c) {
			walker.visitCommand(argv, byKernel)
		}
		out = append(out, lists.Filter(walker.findings, func(f Finding) bool { return !f.IsListedIn(out) })...)
	}
	return out
}

// commandsOf returns what runs in a container: its command line, probes and hooks, and the commands of a directory profile.
func (w *Workload) commandsOf(c corev1.Container) [][]string {
	out := [][]string{w.pods.ExpandEnvReferences(c, slices.Concat(c.Command, c.Args)...), postStartCommand(c)}
	if c.Lifecycle != nil && c.Lifecycle.PreStop != nil && c.Lifecycle.PreStop.Exec != nil {
		out = append(out, c.Lifecycle.PreStop.Exec.Command)
	}
	for _, probe := range []*corev1.Probe{c.StartupProbe, c.LivenessProbe, c.ReadinessProbe} {
		if probe != nil && probe.Exec != nil {
			out = append(out, probe.Exec.Command)
		}
	}
	if source := w.topology.ProfileSource; source != nil {
		for _, command := range source.Commands {
			if invocation, _ := profiles.ParseCommand(command.Argv); cmp.Or(invocation.Container, w.database.Name) == c.Name {
				out = append(out, invocation.Argv)
			}
		}
	}
	return out
}

type scriptWalker struct {
	*Workload
	container corev1.Container
	visited   map[string]bool // by path
	findings  []Finding
}

func (s *scriptWalker) visitCommand(argv []string, by launcher) {
	script, isInline := shellscript.Inline(argv)
	switch argv = shellscript.WithoutWrappers(argv); {
	case isInline && shellscript.HasStrayCarriageReturn(script):
		s.findings = append(s.findings, s.newFinding(load.CodeScriptEncoding, s.container.Name, `remove every \r from the script`,
			"an inline script of container %s %s, so it cannot run", s.container.Name, causeLineEndings))
	case isInline:
		s.visitScript(script)
	case len(argv) == 0:
	case shellscript.IsShell(argv[0]) || argv[0] == "." || argv[0] == "source":
		if call := shellscript.ParseCall(argv[1:]); len(call.Operands) > 0 && call.ExitsOnError {
			s.visitFile(call.Operands[0], byStrictShell)
		} else if len(call.Operands) > 0 {
			s.visitFile(call.Operands[0], byShell)
		}
	case strings.Contains(argv[0], "/"):
		s.visitFile(argv[0], by)
	}
}

func (s *scriptWalker) visitScript(text string) {
	script, _ := shellscript.Parse(text) // a script that does not parse has no commands
	for _, argv := range script.Commands {
		s.visitCommand(argv, byScript)
	}
}

func (s *scriptWalker) visitFile(file string, by launcher) {
	if s.visited[file] {
		return
	}
	s.visited[file] = true
	f := s.mountedFile(s.container, file)
	for _, mount := range s.container.VolumeMounts {
		if f.key == "" && !path.IsAbs(file) { // the directory is only known at run time, as after cd or in $(dirname "$0")
			f = s.mountedFile(s.container, path.Join(mount.MountPath, path.Base(file)))
		}
	}
	if cause, fatal := f.diagnose(by); fatal {
		finding := s.newFinding(load.CodeScriptEncoding, f.key+" "+cause, hintScriptEncoding,
			"script %s of %s %s %s, so container %s cannot run it", f.key, f.kind, f.name, cause, s.container.Name)
		finding.content = sha256.Sum256([]byte(f.content))
		s.findings = append(s.findings, finding)
	} else if by >= byShell || f.isShellScript() {
		s.visitScript(f.content)
	}
}

// mountedFile returns the key of a ConfigMap or Secret behind a container's file. It is zero for any other file.
func (w *Workload) mountedFile(c corev1.Container, file string) configFile {
	mount, inVolume, _ := w.findMount(c, file)
	for _, r := range mountConfigReferences(w.podVolume(mount.Name), mount) {
		for _, f := range configFilesOf(FindObject(w.objects, r.Kind, r.Name)) {
			if len(r.items) == 0 && f.key == inVolume || slices.ContainsFunc(r.items, func(item corev1.KeyToPath) bool {
				return item.Key == f.key && path.Clean(item.Path) == inVolume
			}) {
				return f
			}
		}
	}
	return configFile{}
}

// ReplacedScriptSources returns the ConfigMaps that the next workload no longer uses, if that workload has a faulty script. They show
// whether that script is new.
func (w *Workload) ReplacedScriptSources(next *Workload) []string {
	if len(next.checkScripts()) == 0 {
		return nil
	}
	configMapsOf := func(of *Workload) []string {
		all := ConfigReferencesOf(nestedMap(of.statefulSet, "spec", "template"))
		all = lists.Filter(all, func(r ConfigReference) bool { return r.Kind == "ConfigMap" })
		return lists.Map(all, func(r ConfigReference) string { return r.Name })
	}
	return lists.Difference(configMapsOf(w), configMapsOf(next))
}

package manifest

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/kustomize/startup"
)

// commandLine holds the flags and environment variables with which a container starts its database.
type commandLine struct {
	rules profiles.CommandLine // zero for an unknown database
	// recognised is false if the container runs a wrapper that is assumed to pass its arguments and environment on.
	recognised bool
	// invocations are the database's command lines. A script may have several, in different branches.
	invocations []startup.Command
	// calls are the invocations before a configuration file replaces them.
	calls []startup.Command
	// env is the environment of the database process.
	env map[string]string
	// configFile is the path of a file that overrides all flags and variables. If it is readable, its settings are in invocations.
	configFile string
	// complete is true if all sources of settings are known, so the database's defaults apply to unset flags.
	complete bool
	script   string // the container's command and arguments, joined
}

func (w *Workload) parseCommandLine() commandLine {
	databaseOnly := w.pods
	databaseOnly.Spec.Containers = []corev1.Container{w.database}
	words := slices.Concat(w.database.Command, w.database.Args)
	line := commandLine{rules: w.profile.CommandLine, script: strings.Join(words, " "), env: map[string]string{}}
	start, recognised := databaseOnly.FindInvocation()
	if line.recognised = recognised; recognised {
		line.rules, line.invocations = start.Known.CommandLine, start.Calls()
	} else {
		line.invocations = []startup.Command{w.pods.ExpandEnvReferences(w.database, words...)}
	}
	line.complete = recognised && !slices.ContainsFunc(line.invocations, hasUnknownArguments)
	if prefix := line.rules.VariablePrefix; prefix != "" {
		line.complete = line.complete && !w.missingEnv
	}
	line.readEnv(w, start)
	line.readInlineEnv()
	line.calls = line.invocations
	if file := line.effectiveSetting(line.rules.ConfigFile); file.found {
		w.readConfigFile(&line, file.value)
	}
	return line
}

// hasUnknownArguments reports whether a word such as $EXTRA_ARGS may expand to more flags.
func hasUnknownArguments(call startup.Command) bool {
	for i := 1; i < len(call); i++ {
		isValue := strings.HasPrefix(call[i-1], "-") && !strings.Contains(call[i-1], "=")
		if !isValue && strings.HasPrefix(strings.TrimLeft(call[i], `"`), "$") {
			return true
		}
	}
	return false
}

var (
	exportedVariablePattern = regexp.MustCompile(`\bexport +(\w+)=`)
	unsetVariablesPattern   = regexp.MustCompile(`\bunset +([-\w ]+)|(?:\s-u|--unset)[\s=](\w+)`)
)

// readEnv collects the container's variables, and those that its script exports or unsets.
func (l *commandLine) readEnv(w *Workload, start startup.Invocation) {
	var names, references []string
	for _, e := range w.database.Env {
		names, references = append(names, e.Name), append(references, "$("+e.Name+")")
	}
	for i, value := range w.pods.ExpandEnvReferences(w.database, references...) {
		l.env[names[i]] = value
	}
	for _, match := range exportedVariablePattern.FindAllStringSubmatch(l.script, -1) {
		if l.recognised {
			l.env[match[1]] = start.EnvValue(match[1])
		}
	}
	for _, match := range unsetVariablesPattern.FindAllStringSubmatch(l.script, -1) {
		for name := range strings.FieldsSeq(match[1] + match[2]) {
			delete(l.env, name)
		}
	}
}

var (
	commandSeparatorPattern = regexp.MustCompile(`[;&|\n]`)
	envAssignmentPattern    = regexp.MustCompile(`^([A-Za-z_]\w*)=(.*)$`)
)

// readInlineEnv adds the variables in front of the database's program, as in `A=b exec program` or `env A=b program`.
func (l *commandLine) readInlineEnv() {
	if l.rules.Start == "" || !strings.Contains(l.script, "=") {
		return
	}
	starts := profiles.MustPattern(l.rules.Start)
	for _, command := range commandSeparatorPattern.Split(strings.ReplaceAll(l.script, "\\\n", " "), -1) {
		words, inline := strings.Fields(command), map[string]string{}
		for i, word := range words {
			switch match := envAssignmentPattern.FindStringSubmatch(word); {
			case match != nil:
				inline[match[1]] = strings.Trim(match[2], `"'`)
			case len(inline) == 0, word == "exec":
			case starts.MatchString(strings.Join(words[i:min(i+2, len(words))], " ")):
				if maps.Copy(l.env, inline); !l.recognised {
					l.invocations = []startup.Command{words[i:]}
				}
			default:
				clear(inline) // they belong to another program
			}
		}
	}
}

// readConfigFile replaces flags and variables by the settings of a YAML file whose keys are the names of flags.
func (w *Workload) readConfigFile(line *commandLine, file string) {
	name, key := w.configMapFile(file)
	text, found := nestedMap(FindObject(w.objects, "ConfigMap", name), "data")[key].(string)
	var settings map[string]any
	line.complete = found && yamlnode.Check([]byte(text)) == nil && yaml.Unmarshal([]byte(text), &settings) == nil
	var call startup.Command
	for _, flag := range slices.Sorted(maps.Keys(settings)) {
		if value := settings[flag]; value != nil && value != "" {
			call = append(call, fmt.Sprintf("--%s=%v", flag, value))
		}
	}
	line.configFile, line.invocations, line.env = file, []startup.Command{call}, nil
}

// configMapFile returns the ConfigMap and the key behind a file of the database's container. Both are empty for any other file.
func (w *Workload) configMapFile(file string) (name, key string) {
	mount, key, found := w.findMount(w.database, file)
	source := w.podVolume(mount.Name).ConfigMap
	if !found || source == nil {
		return "", ""
	}
	if at := slices.IndexFunc(source.Items, func(item corev1.KeyToPath) bool { return path.Clean(item.Path) == key }); at >= 0 {
		key = source.Items[at].Key
	}
	return source.Name, key
}

// flagSetting is one occurrence of a flag, or of its environment variable.
type flagSetting struct {
	found bool
	value string
	// bare is true if the flag has no "=". value is then the next word, which does not belong to a Boolean flag.
	bare bool
	// source is the flag, variable or file key, for messages.
	source string
}

// isUnresolved reports whether the value is only known at run time.
func (s flagSetting) isUnresolved() bool { return strings.Contains(s.value, "$") }

// flagOccurrences finds a flag in one invocation. As in Go programs, one dash is accepted for two.
func (l commandLine) flagOccurrences(call startup.Command, flag string) []flagSetting {
	var out []flagSetting
	for i, word := range call {
		name, value, joined := strings.Cut(word, "=")
		if short := len(flag) == 2; short && len(name) > 2 && strings.HasPrefix(word, flag) { // as in -s/mnt/data
			name, value, joined = flag, word[2:], true
		}
		if flag == "" || name != flag && "-"+name != flag {
			continue
		}
		if !joined && i+1 < len(call) {
			value = call[i+1]
		}
		source := "flag " + flag
		if l.configFile != "" {
			source = strings.TrimLeft(flag, "-") + " in " + l.configFile
		}
		out = append(out, flagSetting{found: true, value: value, bare: !joined, source: source})
	}
	return out
}

// flagOrEnvSettings returns the occurrences of a flag in an invocation, falling back to its environment variable.
func (l commandLine) flagOrEnvSettings(call startup.Command, flag string) []flagSetting {
	if flags := l.flagOccurrences(call, flag); len(flags) > 0 || flag == "" {
		return flags
	}
	return l.envSetting(l.rules.VariableFor(flag))
}

func (l commandLine) envSetting(name string) []flagSetting {
	if value := l.env[name]; value != "" {
		return []flagSetting{{found: true, value: value, source: "variable " + name}}
	}
	return nil
}

// effectiveSetting returns the last value of a flag in the first invocation that sets it.
func (l commandLine) effectiveSetting(flag string) flagSetting {
	for _, call := range l.invocations {
		if all := l.flagOrEnvSettings(call, flag); len(all) > 0 {
			return all[len(all)-1]
		}
	}
	return flagSetting{}
}

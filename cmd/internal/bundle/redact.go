package bundle

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/cmd/internal/podlogs"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/redact"
)

const (
	redacted = "REDACTED"
	// minSecretLength keeps values such as "1" or "true" from being masked in all other text.
	minSecretLength = 6
)

var (
	// publicAnnotation matches the annotations whose values only quorate or Kubernetes chooses.
	publicAnnotation = regexp.MustCompile(`^(quorate\.dev/(epoch|term|holder|kept|tls|trust|dns-target.*|load-balancer.*)|` +
		`(pv|volume|deployment)\.kubernetes\.io/.*|kubectl\.kubernetes\.io/restartedAt)$`)
	// knownKind matches the kinds whose free-form fields redactField knows.
	knownKind = regexp.MustCompile(`^(v1/(Pod|Service|ServiceAccount|ConfigMap|Namespace|Event|PersistentVolume(Claim)?)|` +
		`(apps|batch|policy|(networking|coordination|rbac\.authorization)\.k8s\.io|quorate\.dev)/.*|cert-manager\.io/v1/Certificate)$`)
	flagPattern   = regexp.MustCompile(`(?s)^(--[a-z][a-z0-9.-]*)(=.*)?$`)
	plainPath     = regexp.MustCompile(`^(/[a-z0-9._-]+)+/?$`)
	sensitiveName = regexp.MustCompile(`(?i)pass|pwd|secret|token|key|cred|auth`)
	// credential matches private keys and JSON Web Tokens.
	credential = regexp.MustCompile(`-----BEGIN [A-Z ]*PRIVATE KEY-----[^"]*?-----END [A-Z ]*-----|eyJ[\w-]{8,}\.[\w-]{8,}\.[\w-]*`)
)

// redactor removes the fields in which users can put secrets. It remembers their values, so that they can also be masked where a message
// or a log repeats them.
type redactor struct {
	// publicFlags keep their values.
	publicFlags []string
	// secrets are always masked. literals have no suspicious name, and are masked unless the topology shows them.
	secrets, literals []string
}

// redactObject returns a copy. Of a kind that it does not know, it keeps only the metadata.
func (r *redactor) redactObject(object map[string]any) map[string]any {
	version, _ := object["apiVersion"].(string)
	kind, _ := object["kind"].(string)
	if kind == "Secret" {
		r.rememberSecret(object)
	}
	out := r.redactMap(object)
	if !knownKind.MatchString(version + "/" + kind) {
		maps.DeleteFunc(out, func(key string, _ any) bool { return key != "apiVersion" && key != "kind" && key != "metadata" })
	}
	if message, is := out["message"].(string); is {
		reason, _ := out["reason"].(string)
		out["message"] = podlogs.WithoutCommandOutput(reason, message)
	}
	return out
}

func (r *redactor) redactMap(object map[string]any) map[string]any {
	out := map[string]any{}
	for key, value := range object {
		if value != nil && key != "fieldsV1" {
			out[key] = r.redactField(object, key, value)
		}
	}
	return out
}

func (r *redactor) redactField(parent map[string]any, key string, value any) any {
	switch key {
	case "value": // of an environment variable or an HTTP header
		name, _ := parent["name"].(string)
		r.rememberLiteral(name, value)
		return redacted
	case "command", "args", "backupCommand":
		return r.redactArguments(value)
	case "annotations", "data", "binaryData", "stringData", "volumeAttributes", "options":
		return r.redactValues(value)
	case "patch", "mountOptions", "keystores":
		return redacted
	case "message":
		if parent["exitCode"] != nil { // a termination message, which may be the end of the log
			return redacted
		}
	case "path":
		if text, _ := value.(string); strings.Contains(text, "?") {
			return text[:strings.Index(text, "?")+1] + redacted
		}
	}
	switch v := value.(type) {
	case map[string]any:
		return r.redactMap(v)
	case []any:
		return lists.Map(v, func(item any) any { return r.redactField(nil, "", item) })
	}
	return value
}

// redactValues keeps the keys of a map.
func (r *redactor) redactValues(value any) any {
	entries, isMap := value.(map[string]any)
	if !isMap {
		return redacted
	}
	out := maps.Clone(entries)
	for key := range out {
		if sensitiveName.MatchString(key) && !strings.Contains(key, "/") {
			r.rememberLiteral(key, out[key])
		}
		if !publicAnnotation.MatchString(key) {
			out[key] = redacted
		}
	}
	return out
}

// redactArguments keeps the program's path and the names of long flags.
func (r *redactor) redactArguments(value any) any {
	arguments, _ := value.([]any)
	out, previous := make([]any, len(arguments)), ""
	for i, item := range arguments {
		text, _ := item.(string)
		name, secret := previous, text
		out[i], previous = redacted, ""
		switch flag := flagPattern.FindStringSubmatch(text); {
		case i == 0 && plainPath.MatchString(text), flag != nil && slices.Contains(r.publicFlags, flag[1]):
			out[i], name = text, ""
		case flag != nil && flag[2] == "":
			out[i], name, previous = text, "", text
		case flag != nil:
			out[i], name, secret = flag[1]+"="+redacted, flag[1], flag[2][1:]
		}
		if sensitiveName.MatchString(name) {
			r.rememberLiteral(name, secret)
		}
		if out[i] == redacted && strings.Contains(text, " ") && !strings.Contains(text, "\n") { // a runtime error may quote it
			r.literals = append(r.literals, text)
		}
	}
	return out
}

func (r *redactor) rememberLiteral(name string, value any) {
	switch text, _ := value.(string); {
	case name == "", plainPath.MatchString(text):
	case sensitiveName.MatchString(name):
		r.secrets = append(r.secrets, text)
	default:
		r.literals = append(r.literals, text)
	}
}

func (r *redactor) rememberSecret(object map[string]any) {
	for _, field := range []string{"data", "stringData"} {
		entries, _ := object[field].(map[string]any)
		for key, value := range entries {
			text, _ := value.(string)
			if decoded, err := base64.StdEncoding.DecodeString(text); field == "data" && err == nil {
				text = string(decoded)
			}
			if r.literals = append(r.literals, text); sensitiveName.MatchString(key) {
				r.secrets = append(r.secrets, text)
			}
		}
	}
}

// newMasker returns a function that masks the remembered values, each of their lines, and their JSON and base64 encodings.
func (r *redactor) newMasker(topology string) func(string) string {
	var forms []string
	for _, value := range slices.Concat(r.secrets, lists.Filter(r.literals, func(v string) bool {
		return !strings.Contains(topology, v)
	})) {
		for _, part := range append(lists.Map(strings.Split(value, "\n"), strings.TrimSpace), value) {
			if quoted, err := json.Marshal(part); err == nil && len(part) >= minSecretLength {
				forms = append(forms, part, string(quoted[1:len(quoted)-1]), strings.Trim(strconv.Quote(part), `"`),
					base64.StdEncoding.EncodeToString([]byte(part)))
			}
		}
	}
	forms = lists.SortedUnique(forms)
	slices.SortStableFunc(forms, func(a, b string) int { return len(b) - len(a) }) // one value may start with another
	replacer := strings.NewReplacer(lists.FlatMap(forms, func(form string) []string { return []string{form, redacted} })...)
	return func(text string) string {
		return redact.URLPasswords(replacer.Replace(credential.ReplaceAllString(text, redacted)))
	}
}

package jobfiles

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// privateKeyPattern matches a PEM private key, but not a script that merely mentions its header.
var privateKeyPattern = regexp.MustCompile(`PRIVATE KEY-----(\s|\\[nr]|[\w-]+: \S+)+[A-Za-z0-9+/]{40}`)

// secretVariablePattern matches the name of an environment variable that holds a secret, rather than its path.
var secretVariablePattern = regexp.MustCompile(
	`^\w*(PASSWORD|PASSWD|PASSPHRASE|_PASS|_TOKEN|_SECRET|(SECRET|ACCESS|API|ACCOUNT|AZURE|STORAGE|S3|ENCRYPTION|SIGNING)_KEY)$`)

// notSecretPattern matches a switch and a reference to another variable. A path could also be a key in base64.
var notSecretPattern = regexp.MustCompile(`^(?i:|0|1|yes|no|true|false|on|off|\$\(\w+\))$`)

// PasswordPattern matches password=VALUE, a bearer token and a URL's password, unless the value is a variable.
var PasswordPattern = regexp.MustCompile(`(?i)(password=|bearer )["']?[^$"'\s]|://[^\s/:@]*:[^$\s/@][^\s@]*@`)

// rejectSecrets checks the files, because a Secret can be deleted before it reaches an overlay, and the built objects, because a patch or
// a replacement can fill one from any file.
func rejectSecrets(files map[string][]byte, d *session.Deployment) error {
	refuse := func(cause string) error {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("cannot store the files of %s in the Job's ConfigMap: %s", d.File, cause)),
			"manage secrets outside the topology, for example with `kubectl create secret` or an ExternalSecret. Or "+HintUseImage+
				"; that image then contains the secret")
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if secret := describeSecret(files[name]); secret != "" {
			return refuse(texts.SafeValue(name) + " contains " + secret)
		}
	}
	for _, cluster := range d.ClusterNames() {
		for _, object := range d.Desired[cluster] {
			data, _ := object["data"].(map[string]any)
			text, _ := object["stringData"].(map[string]any)
			if regions.IsKind(object, "Secret") && len(data)+len(text) > 0 {
				return refuse("they contain the data of Secret " + texts.SafeValue(planner.RefOf(object).Name))
			}
		}
	}
	return nil
}

// describeSecret names the kind of secret in a file, or returns "".
func describeSecret(data []byte) (secret string) {
	// A generator copies a file in any encoding, so look through the characters that would hide a secret from the patterns.
	data = []byte(strings.NewReplacer("\x00", "", "\ufeff", "").Replace(string(texts.Decode(data))))
	if privateKeyPattern.Match(data) {
		return "a private key"
	}
	walkYAML(data, func(n *yaml.Node) {
		has := func(key string) bool { return len(valueOf(n, key).Content) > 0 }
		switch kind, name, value := valueOf(n, "kind").Value, valueOf(n, "name").Value, valueOf(n, "value").Value; {
		case secretVariablePattern.MatchString(name) && !notSecretPattern.MatchString(value),
			name != "" && PasswordPattern.MatchString(value):
			secret = "a literal value for the environment variable " + texts.SafeValue(name) + ", instead of a secretKeyRef"
		case kind == "Secret" && (has("data") || has("stringData")):
			secret = "the data of a Secret"
		case kind == "SecretGenerator" || has("secretGenerator"):
			secret = "a secretGenerator"
		}
	})
	return secret
}

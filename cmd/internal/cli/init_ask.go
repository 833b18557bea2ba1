package cli

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/distribution/reference"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/kustomize/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/discover"
)

// question is a prompt for a value that cannot be detected from the clusters.
type question struct {
	flag, text, otherwise string
	field                 string // the topology field whose rules validate the answer
	answer                *string
	needed                bool
}

// complete prompts for the required values that no flag sets. Without a terminal, it returns an error that lists the missing flags.
func (a initCmd) complete(ctx context.Context, c *discover.Choices) error {
	manifests := c.Profile != "generic"
	questions := []question{
		{"--name", "Deployment name", "db", "metadata.name", &c.Name, true},
		{"--dns-zone", "DNS zone for the replicas' names", "", "spec.dns.zone", &c.Zone, manifests},
		{"--image", "Container image for " + c.Profile + ", with a tag or digest", "", "spec.image", &c.Image, manifests},
	}
	var missing []string
	for i := range questions {
		q := &questions[i]
		if !q.needed || *q.answer != "" {
			continue
		}
		missing = append(missing, q.flag)
		if !a.inTerminal {
			continue
		}
		if q.flag == "--dns-zone" {
			q.otherwise = c.Name + ".db.internal" // .internal is reserved for private use (ICANN resolution 2024.07.29.06)
		}
		if err := a.askFor(ctx, q); err != nil {
			return err
		}
	}
	if len(missing) > 0 && !a.inTerminal {
		return failure.Invalid(fmt.Errorf("cannot prompt for missing values, because standard input is not a terminal: pass %s",
			strings.Join(missing, ", ")))
	}
	return nil
}

// chooseRegistry validates --registry, or prompts for it unless the user has their own DNS server. After an empty answer, init configures
// no in-cluster DNS servers and lists the options instead.
func (a initCmd) chooseRegistry(ctx context.Context, f *initFlags) error {
	f.Release = Version
	served := len(f.Authorities) > 0 || f.Zone == ""
	switch {
	case f.Registry != "" && len(f.Authorities) > 0:
		return failure.Invalid(errors.New("--registry (in-cluster DNS servers) and --dns-authority (your own DNS server) cannot be used " +
			"together"))
	case f.Registry != "" && f.Zone == "":
		return failure.Invalid(errors.New("--registry configures in-cluster DNS servers and requires --dns-zone"))
	case f.Registry != "":
		f.Registry = bareRegistry(f.Registry)
		if wrong := wrongRegistry(f.Registry); wrong != "" {
			return failure.Invalid(errors.New("--registry: " + wrong))
		}
	case a.inTerminal && !f.registryGiven && !served:
		return a.askForRegistry(ctx, &f.Registry)
	}
	return nil
}

func (a initCmd) askForRegistry(ctx context.Context, answer *string) error {
	const what = "Image registry for the in-cluster DNS servers"
	for {
		fmt.Fprintf(a.err, "%s, such as registry.example.com/team [none]: ", what)
		text, err := a.readLine(ctx)
		if err != nil {
			return failure.Advise(fmt.Errorf("cannot read an answer to the prompt %q from standard input (%w): %w", what, err,
				errNotApproved),
				"re-run the command and answer the prompt, or pass --registry")
		}
		text = bareRegistry(text)
		wrong := wrongRegistry(text)
		if text == "" || wrong == "" {
			*answer = text
			return nil
		}
		fmt.Fprintln(a.err, wrong)
	}
}

// bareRegistry strips the scheme and trailing slashes from a registry URL.
func bareRegistry(text string) string {
	return strings.TrimRight(strings.TrimPrefix(strings.TrimSpace(text), "https://"), "/")
}

// wrongRegistry returns "" if the registry name is valid.
func wrongRegistry(registry string) string {
	if _, err := reference.ParseNormalizedNamed(registry + "/quorate:v1"); err != nil {
		return fmt.Sprintf("invalid registry %s: expected a lower-case host and path, such as registry.example.com/team",
			regions.InLine(registry))
	}
	return ""
}

// askFor repeats the prompt until the answer is valid. An empty line selects the default.
func (a initCmd) askFor(ctx context.Context, q *question) error {
	prompt := q.text
	if q.otherwise != "" {
		prompt += " [" + q.otherwise + "]"
	}
	for {
		fmt.Fprintf(a.err, "%s: ", prompt)
		text, err := a.readLine(ctx)
		if err != nil {
			err = fmt.Errorf("cannot read an answer to the prompt %q from standard input (%w): %w", q.text, err, errNotApproved)
			return failure.Advise(err, "re-run the command and answer the prompt, or pass "+q.flag)
		}
		text = cmp.Or(text, q.otherwise)
		if wrong := wrongAnswer(q.field, text); wrong != "" {
			fmt.Fprintln(a.err, wrong)
		} else if text != "" {
			*q.answer = text
			return nil
		}
	}
}

// wrongAnswer returns the validation message and hint for a value in a topology field, or "" if the value is valid or empty.
func wrongAnswer(field, value string) string {
	if value == "" {
		return ""
	}
	quoted, _ := json.Marshal(value) // JSON is valid YAML
	of := map[string]string{"metadata.name": `"db"`, "spec.dns.zone": `"db.internal"`, "spec.image": `"a:1"`}
	of[field] = string(quoted)
	text := fmt.Sprintf("{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: %s}, spec: {profile: %s, image: %s, "+
		"dns: {zone: %s}}}", of["metadata.name"], profiles.Default, of["spec.image"], of["spec.dns.zone"])
	_, problems := regions.Parse([]byte(text), "topology.yaml")
	for _, p := range problems.Errors() {
		if p.Path == field {
			return p.Message + ": " + p.Hint
		}
	}
	return ""
}

// readLine reads one line, or returns on an interrupt. It reads one byte at a time, so that input typed ahead of the next prompt is not
// lost.
func (a initCmd) readLine(ctx context.Context) (string, error) {
	type answer struct {
		text string
		err  error
	}
	read := make(chan answer, 1)
	go func() {
		text, err := bufio.NewReaderSize(oneByte{a.in}, 16).ReadString('\n')
		read <- answer{strings.TrimSpace(text), err}
	}()
	select {
	case got := <-read:
		return got.text, got.err
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// oneByte keeps a buffered reader from reading ahead.
type oneByte struct{ io.Reader }

func (r oneByte) Read(p []byte) (int, error) { return r.Reader.Read(p[:min(1, len(p))]) }

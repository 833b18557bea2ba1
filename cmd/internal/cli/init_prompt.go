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
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions/discover"
	"quorate.dev/quorate/regions/load"
)

// initPrompt is a prompt for a value that cannot be detected from the clusters.
type initPrompt struct {
	flag, text, defaultValue string
	describeInvalid          func(answer string) string // returns "" for a valid or empty answer
	answer                   *string
	required                 bool
}

// promptForMissingValues prompts for the required values that no flag sets. Without a terminal, it returns an error that lists the
// missing flags.
func (a initCmd) promptForMissingValues(ctx context.Context, c *discover.Choices, profile profiles.Profile) error {
	field := func(path string) func(string) string {
		return func(answer string) string { return describeInvalidAnswer(path, answer) }
	}
	questions := []initPrompt{
		{"--name", "Deployment name", "db", field("metadata.name"), &c.Name, true},
		{"--dns-zone", "DNS zone for the replicas' names", "", field("spec.dns.zone"), &c.Zone, !profile.IsDNSZoneOptional()},
		{
			"--image", "Container image for " + c.Profile + ", with a tag or digest", "", field("spec.image"), &c.Image,
			profile.HasBuiltinManifests(),
		},
	}
	var missing []string
	for i := range questions {
		q := &questions[i]
		if !q.required || *q.answer != "" {
			continue
		}
		missing = append(missing, q.flag)
		if !a.inTerminal {
			continue
		}
		if q.flag == "--dns-zone" {
			q.defaultValue = c.Name + ".db.internal" // .internal is reserved for private use (ICANN resolution 2024.07.29.06)
		}
		if err := a.promptUntilValid(ctx, q); err != nil {
			return err
		}
	}
	if len(missing) > 0 && !a.inTerminal {
		return failure.InvalidInput(fmt.Errorf("cannot prompt for missing values, because standard input is not a terminal: pass %s",
			strings.Join(missing, ", ")))
	}
	return nil
}

// resolveRegistry validates --registry, or prompts for it unless the user has their own DNS server. After an empty answer, init configures
// no in-cluster DNS servers and lists the options instead.
func (a initCmd) resolveRegistry(ctx context.Context, f *initOptions) error {
	f.Release = Version
	noServerNeeded := len(f.DNSServers) > 0 || f.Zone == ""
	switch {
	case f.Registry != "" && len(f.DNSServers) > 0:
		return failure.InvalidInput(errors.New("--registry (in-cluster DNS servers) and --dns-authority (your own DNS server) cannot be " +
			"used " +
			"together"))
	case f.Registry != "" && f.Zone == "":
		return failure.InvalidInput(errors.New("--registry configures in-cluster DNS servers and requires --dns-zone"))
	case f.Registry != "":
		f.Registry = normalizeRegistry(f.Registry)
		if invalid := describeInvalidRegistry(f.Registry); invalid != "" {
			return failure.InvalidInput(errors.New("--registry: " + invalid))
		}
	case a.inTerminal && !f.registrySet && !noServerNeeded:
		return a.promptForRegistry(ctx, &f.Registry)
	}
	return nil
}

func (a initCmd) promptForRegistry(ctx context.Context, answer *string) error {
	const what = "Image registry for the in-cluster DNS servers and the eviction webhook"
	for {
		fmt.Fprintf(a.err, "%s, such as registry.example.com/team [none]: ", what)
		text, err := a.readAnswerLine(ctx)
		if err != nil {
			return failure.WithHint(fmt.Errorf("cannot read an answer to the prompt %q from standard input (%w): %w", what, err,
				errNotApproved),
				"re-run the command and answer the prompt, or pass --registry")
		}
		text = normalizeRegistry(text)
		invalid := describeInvalidRegistry(text)
		if text == "" || invalid == "" {
			*answer = text
			return nil
		}
		fmt.Fprintln(a.err, invalid)
	}
}

// normalizeRegistry strips the scheme and trailing slashes from a registry URL.
func normalizeRegistry(text string) string {
	return strings.TrimRight(strings.TrimPrefix(strings.TrimSpace(text), "https://"), "/")
}

// describeInvalidRegistry returns "" if the registry name is valid.
func describeInvalidRegistry(registry string) string {
	if _, err := reference.ParseNormalizedNamed(registry + "/quorate:v1"); err != nil {
		return fmt.Sprintf("invalid registry %s: expected a lower-case host and path, such as registry.example.com/team",
			texts.SafeValue(registry))
	}
	return ""
}

// promptUntilValid repeats the prompt until the answer is valid. An empty line selects the default.
func (a initCmd) promptUntilValid(ctx context.Context, q *initPrompt) error {
	prompt := q.text
	if q.defaultValue != "" {
		prompt += " [" + q.defaultValue + "]"
	}
	for {
		fmt.Fprintf(a.err, "%s: ", prompt)
		text, err := a.readAnswerLine(ctx)
		if err != nil {
			err = fmt.Errorf("cannot read an answer to the prompt %q from standard input (%w): %w", q.text, err, errNotApproved)
			return failure.WithHint(err, "re-run the command and answer the prompt, or pass "+q.flag)
		}
		text = cmp.Or(text, q.defaultValue)
		if invalid := q.describeInvalid(text); invalid != "" {
			fmt.Fprintln(a.err, invalid)
		} else if text != "" {
			*q.answer = text
			return nil
		}
	}
}

// describeInvalidAnswer returns the validation message and hint for a value in a topology field, or "" if the value is valid or empty.
func describeInvalidAnswer(field, value string) string {
	if value == "" {
		return ""
	}
	quoted, _ := json.Marshal(value) // JSON is valid YAML
	values := map[string]string{"metadata.name": `"db"`, "spec.dns.zone": `"db.internal"`, "spec.image": `"a:1"`}
	values[field] = string(quoted)
	text := fmt.Sprintf("{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: %s}, spec: {profile: %s, image: %s, "+
		"dns: {zone: %s}}}", values["metadata.name"], profiles.Names()[0], values["spec.image"], values["spec.dns.zone"])
	_, problems := load.Parse([]byte(text), "topology.yaml")
	for _, p := range problems.Errors() {
		if p.Path == field {
			return p.Message + ": " + p.Hint
		}
	}
	return ""
}

// readAnswerLine reads one line, or returns on an interrupt. It reads one byte at a time, so that input typed ahead of the next prompt is
// not lost.
func (a initCmd) readAnswerLine(ctx context.Context) (string, error) {
	type answer struct {
		text string
		err  error
	}
	result := make(chan answer, 1)
	go func() {
		text, err := bufio.NewReaderSize(singleByteReader{a.in}, 16).ReadString('\n')
		result <- answer{strings.TrimSpace(text), err}
	}()
	select {
	case got := <-result:
		return got.text, got.err
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// singleByteReader keeps a buffered reader from reading ahead.
type singleByteReader struct{ io.Reader }

func (r singleByteReader) Read(p []byte) (int, error) { return r.Reader.Read(p[:min(1, len(p))]) }

package profiles

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Client is the command-line client in a replica's pod, for manual use.
type Client struct {
	Argv []string `yaml:"argv"`
	// Container runs the client, and may be a sidecar. The default is the database container.
	Container string `yaml:"container"`
	// Shell is true if the client is interactive when run without further arguments.
	Shell bool `yaml:"shell"`
	// Statement is the prefix of an argument that carries a statement, or empty if the client has none.
	Statement string `yaml:"statement"`
	// Example has sample arguments for the client.
	Example string `yaml:"example"`
	// RunOn is leader if the client runs in the leader's pod, unless the user selects a replica or a cluster.
	RunOn string `yaml:"runOn" json:",omitempty"`
	// ConnectionString is what applications connect with. {endpoints} is the comma-separated host:port of every replica. It is only
	// displayed, so it is not part of a built-in profile's digest.
	ConnectionString string `yaml:"connectionString" json:"-"`
	// DiscardsUnreadInput runs the client through sh and cat, so that the command ends although the client has left input unread.
	DiscardsUnreadInput bool `yaml:"discardsUnreadInput" json:",omitempty"`
	// Loaders replace the client for input that it cannot read. If there is any, compressed input is also decompressed.
	Loaders []Loader `yaml:"loaders" json:",omitempty"`
}

// Loader is the program for one format of dumps.
type Loader struct {
	// Name describes the format in a sentence.
	Name string `yaml:"name"`
	// Pattern is a regular expression for the start of the input.
	Pattern string `yaml:"pattern"`
	// Argv reads the dump from standard input. The user's arguments follow it.
	Argv []string `yaml:"argv"`
}

func (c Client) validateInput() (errs []error) {
	if c.Container != "" && (c.DiscardsUnreadInput || len(c.Loaders) > 0) {
		errs = append(errs, errors.New("client: discardsUnreadInput and loaders need a client in the database container"))
	}
	for i, l := range c.Loaders {
		at := fmt.Sprintf("client.loaders[%d]", i)
		if errs = append(errs, validateRegexp(at+".pattern", l.Pattern)...); l.Name == "" || l.Pattern == "" || len(l.Argv) == 0 {
			errs = append(errs, errors.New(at+`: the fields "name", "pattern" and "argv" are required`))
		}
	}
	return errs
}

const placeholderEndpoints = "{endpoints}"

// RunsOnLeader reports whether the client runs in the leader's pod by default.
func (c Client) RunsOnLeader() bool { return c.RunOn == RunOnLeader }

// ConnectionStringFor expands ConnectionString. It returns "" if there is no template or no endpoint. c may be nil.
func (c *Client) ConnectionStringFor(endpoints string) string {
	if c == nil || endpoints == "" {
		return ""
	}
	return ReplacePlaceholders(c.ConnectionString, placeholderEndpoints, endpoints)
}

func (c Client) validateConnectionString() []error {
	isUnknown := func(word string) bool { return word[0] == '{' && word[1] != '{' && word != placeholderEndpoints }
	switch text := c.ConnectionString; {
	case text == "":
	case !usesPlaceholder(placeholderEndpoints, text), slices.ContainsFunc(bracedWordPattern.FindAllString(text, -1), isUnknown):
		return []error{fmt.Errorf("client.connectionString: must contain %s, and no other placeholder", placeholderEndpoints)}
	case strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }):
		return []error{errors.New("client.connectionString: must be one line of printable ASCII")}
	}
	return nil
}

// Command returns the argv for the replica whose stable DNS name is host, with more appended.
func (c Client) Command(host string, port int, more ...string) []string {
	return slices.Concat(expandArgv(c.Argv, host, port), more)
}

// Usage returns a sample quorate command that runs the client.
func (c Client) Usage() string {
	switch {
	case c.Shell && c.Statement != "":
		return "quorate sql"
	case c.Shell && c.Example == "":
		return "quorate client"
	}
	return "quorate client -- " + c.Example
}

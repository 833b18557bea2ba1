package hooks

import "slices"

// Client is a program in the database's container with which people work by hand.
type Client struct {
	Argv []string `yaml:"argv"`
	// Shell: without more arguments it reads one statement after the other.
	Shell bool `yaml:"shell"`
	// Statement comes before a statement, in the same argument. It is empty if the program takes none there.
	Statement string `yaml:"statement"`
	// Example has arguments that show how to call a program without a shell.
	Example string `yaml:"example"`
}

// Command returns the argument vector for one replica, with more arguments. host is its stable name.
func (c Client) Command(host string, port int, more ...string) []string {
	return slices.Concat(expandAll(c.Argv, host, port), more)
}

// Usage returns how to call it.
func (c Client) Usage() string {
	if c.Shell {
		return "quorate sql"
	}
	return "quorate client -- " + c.Example
}

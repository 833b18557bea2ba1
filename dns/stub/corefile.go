package stub

import (
	"fmt"
	"slices"
	"strings"
)

// corefile is a Corefile, parsed as far as needed to edit a stub entry.
type corefile struct {
	data     string
	tokens   []token
	blocks   []block
	imports  []directive // top-level imports
	comments []comment
	snippets map[string][]directive
}

// block is a server block or a snippet.
type block struct {
	keys       []token // as written
	directives []directive
	line       int
	at, to     int  // byte offsets, from the first key to after the closing brace
	braces     bool // without braces, a block extends to the end of the file
}

type directive struct {
	name string
	args []string // only those before any opening brace
	line int
	// nested is set if the directive has a block of options.
	nested bool
}

// parser follows coredns/caddy, caddyfile/parse.go.
type parser struct {
	*corefile
	at int
}

// parseCorefile expands neither file imports nor environment variables.
func parseCorefile(data string) (*corefile, error) {
	l, err := lex(data)
	if err != nil {
		return nil, err
	}
	p := &parser{corefile: &corefile{data: data, tokens: l.tokens, comments: l.comments, snippets: map[string][]directive{}}}
	for p.at < len(p.tokens) {
		if err := p.block(); err != nil {
			return nil, err
		}
	}
	return p.corefile, nil
}

func (p *parser) more() bool { return p.at < len(p.tokens) }

func (p *parser) text() string { return p.tokens[p.at].text }

func (p *parser) newLine() bool {
	return p.at == 0 || p.tokens[p.at-1].ends < p.tokens[p.at].line
}

func (p *parser) block() error {
	b := block{line: p.tokens[p.at].line, at: p.tokens[p.at].at}
	if err := p.keys(&b); err != nil {
		return err
	}
	if len(b.keys) == 0 && !p.more() {
		return nil // the file ends with an import
	}
	if p.more() && p.text() == "{" {
		if len(b.keys) == 0 {
			return &SyntaxError{Line: p.tokens[p.at].line, Why: "the server block has no zone"}
		}
		b.braces = true
		p.at++
	}
	if err := p.directives(&b); err != nil {
		return err
	}
	if name, ok := snippetName(b); ok {
		p.snippets[name] = b.directives
	}
	p.blocks = append(p.blocks, b)
	return nil
}

// snippetName returns the name of a block of the form (name).
func snippetName(b block) (string, bool) {
	if len(b.keys) != 1 {
		return "", false
	}
	name, ok := strings.CutPrefix(b.keys[0].text, "(")
	if !ok {
		return "", false
	}
	return strings.CutSuffix(name, ")")
}

// keys reads up to an opening brace, or a line that does not end with a comma.
func (p *parser) keys(b *block) error {
	expecting := false
	for p.more() {
		switch {
		case p.text() == "import" && p.newLine():
			p.imports = append(p.imports, p.line())
			if len(b.keys) == 0 && p.more() {
				b.line, b.at = p.tokens[p.at].line, p.tokens[p.at].at
			}
			continue
		case p.text() == "{":
			if expecting {
				return &SyntaxError{Line: p.tokens[p.at].line, Why: "a zone is missing after the comma"}
			}
			return nil
		}
		key := p.tokens[p.at]
		if key.text == "}" {
			return &SyntaxError{Line: key.line, Why: "unmatched closing brace"}
		}
		if key.text != "" {
			key.text, expecting = strings.CutSuffix(key.text, ",")
			b.keys = append(b.keys, key)
		}
		p.at++
		if !expecting && p.more() && p.newLine() {
			return nil
		}
	}
	if expecting {
		return &SyntaxError{Line: b.line, Why: "a zone is missing after the comma"}
	}
	return nil
}

func (p *parser) line() directive {
	d := directive{name: p.text(), line: p.tokens[p.at].line}
	for p.at++; p.more() && !p.newLine(); p.at++ {
		d.args = append(d.args, p.text())
	}
	return d
}

func (p *parser) directives(b *block) error {
	for p.more() {
		if p.text() == "}" {
			if !b.braces {
				return &SyntaxError{Line: p.tokens[p.at].line, Why: "unmatched closing brace"}
			}
			b.to = p.tokens[p.at].to
			p.at++
			return nil
		}
		d, err := p.directive()
		if err != nil {
			return err
		}
		b.directives = append(b.directives, d)
	}
	if b.braces {
		return &SyntaxError{Line: b.line, Why: "the block that starts here has no closing brace"}
	}
	b.to = len(p.data)
	return nil
}

// directive reads a plugin's line and its nested block.
func (p *parser) directive() (directive, error) {
	d := directive{name: p.text(), line: p.tokens[p.at].line}
	depth := 0
	for p.at++; p.more(); p.at++ {
		switch text := p.text(); {
		case text == "{":
			depth, d.nested = depth+1, true
		case depth == 0 && p.newLine():
			return d, nil
		case text == "}" && depth == 0:
			return d, &SyntaxError{Line: p.tokens[p.at].line, Why: "a closing brace must be on its own line"}
		case text == "}":
			depth--
		case !d.nested:
			d.args = append(d.args, text)
		}
	}
	if depth > 0 {
		return d, &SyntaxError{Line: d.line, Why: "unmatched opening brace"}
	}
	return d, nil
}

// servers excludes snippets.
func (c *corefile) servers() []block {
	return slices.DeleteFunc(slices.Clone(c.blocks), func(b block) bool { _, snippet := snippetName(b); return snippet })
}

// expanded returns a block's directives with imported snippets inlined.
func (c *corefile) expanded(b block) []directive { return c.expand(b.directives, 0) }

// maxImports stops import cycles, which CoreDNS would reject.
const maxImports = 8

func (c *corefile) expand(directives []directive, depth int) []directive {
	var out []directive
	for _, d := range directives {
		if d.name == "import" && len(d.args) > 0 && depth < maxImports {
			if snippet, ok := c.snippets[d.args[0]]; ok {
				for _, inner := range c.expand(snippet, depth+1) {
					inner.line = d.line
					out = append(out, inner)
				}
				continue
			}
		}
		out = append(out, d)
	}
	return out
}

// openEnded returns an error if a block without braces would absorb appended text.
func (c *corefile) openEnded(where string) error {
	for _, b := range c.blocks {
		if !b.braces {
			return fmt.Errorf("%s: %w", where, &SyntaxError{
				Line: b.line, Why: "this server block has no braces, so it extends to the end of the file and the stub entry cannot " +
					"follow it. Add braces to the block",
			})
		}
	}
	for _, d := range c.imports {
		if brought := c.expand([]directive{d}, 0); len(brought) > 0 && brought[0].name != "import" && !brought[len(brought)-1].nested {
			return fmt.Errorf("%s: %w", where, &SyntaxError{
				Line: d.line, Why: "cannot add the stub entry after this import: the imported server block has no braces, so CoreDNS " +
					"would read the entry as part of it. Move the import inside a server block that has braces",
			})
		}
	}
	return nil
}

package stub

import (
	"fmt"
	"slices"
	"strings"
)

// corefile is a Corefile, parsed as far as needed to edit a stub entry.
type corefile struct {
	data     string
	tokens   []corefileToken
	blocks   []serverBlock
	imports  []pluginDirective // top-level imports
	comments []lineComment
	snippets map[string][]pluginDirective
}

// serverBlock is a server block or a snippet.
type serverBlock struct {
	zoneKeys   []corefileToken // as written
	directives []pluginDirective
	line       int
	start, end int  // byte offsets, from the first key to after the closing brace
	hasBraces  bool // without braces, a block extends to the end of the file
}

type pluginDirective struct {
	name string
	args []string // only those before any opening brace
	line int
	// nested is set if the directive has a block of options.
	nested bool
}

// corefileParser follows coredns/caddy, caddyfile/parse.go.
type corefileParser struct {
	*corefile
	pos int
}

// parseCorefile expands neither file imports nor environment variables.
func parseCorefile(data string) (*corefile, error) {
	l, err := lexCorefile(data)
	if err != nil {
		return nil, err
	}
	p := &corefileParser{corefile: &corefile{data: data, tokens: l.tokens, comments: l.comments, snippets: map[string][]pluginDirective{}}}
	for p.pos < len(p.tokens) {
		if err := p.parseBlock(); err != nil {
			return nil, err
		}
	}
	return p.corefile, nil
}

func (p *corefileParser) hasMoreTokens() bool { return p.pos < len(p.tokens) }

func (p *corefileParser) tokenText() string { return p.tokens[p.pos].text }

func (p *corefileParser) atLineStart() bool {
	return p.pos == 0 || p.tokens[p.pos-1].endLine < p.tokens[p.pos].line
}

func (p *corefileParser) parseBlock() error {
	b := serverBlock{line: p.tokens[p.pos].line, start: p.tokens[p.pos].start}
	if err := p.parseZoneKeys(&b); err != nil {
		return err
	}
	if len(b.zoneKeys) == 0 && !p.hasMoreTokens() {
		return nil // the file ends with an import
	}
	if p.hasMoreTokens() && p.tokenText() == "{" {
		if len(b.zoneKeys) == 0 {
			return &SyntaxError{Line: p.tokens[p.pos].line, Why: "the server block has no zone"}
		}
		b.hasBraces = true
		p.pos++
	}
	if err := p.parseDirectives(&b); err != nil {
		return err
	}
	if name, ok := snippetName(b); ok {
		p.snippets[name] = b.directives
	}
	p.blocks = append(p.blocks, b)
	return nil
}

// snippetName returns the name of a block of the form (name).
func snippetName(b serverBlock) (string, bool) {
	if len(b.zoneKeys) != 1 {
		return "", false
	}
	name, ok := strings.CutPrefix(b.zoneKeys[0].text, "(")
	if !ok {
		return "", false
	}
	return strings.CutSuffix(name, ")")
}

// parseZoneKeys reads up to an opening brace, or a line that does not end with a comma.
func (p *corefileParser) parseZoneKeys(b *serverBlock) error {
	expecting := false
	for p.hasMoreTokens() {
		switch {
		case p.tokenText() == "import" && p.atLineStart():
			p.imports = append(p.imports, p.parseLineAsDirective())
			if len(b.zoneKeys) == 0 && p.hasMoreTokens() {
				b.line, b.start = p.tokens[p.pos].line, p.tokens[p.pos].start
			}
			continue
		case p.tokenText() == "{":
			if expecting {
				return &SyntaxError{Line: p.tokens[p.pos].line, Why: "a zone is missing after the comma"}
			}
			return nil
		}
		key := p.tokens[p.pos]
		if key.text == "}" {
			return &SyntaxError{Line: key.line, Why: "unmatched closing brace"}
		}
		if key.text != "" {
			key.text, expecting = strings.CutSuffix(key.text, ",")
			b.zoneKeys = append(b.zoneKeys, key)
		}
		p.pos++
		if !expecting && p.hasMoreTokens() && p.atLineStart() {
			return nil
		}
	}
	if expecting {
		return &SyntaxError{Line: b.line, Why: "a zone is missing after the comma"}
	}
	return nil
}

func (p *corefileParser) parseLineAsDirective() pluginDirective {
	d := pluginDirective{name: p.tokenText(), line: p.tokens[p.pos].line}
	for p.pos++; p.hasMoreTokens() && !p.atLineStart(); p.pos++ {
		d.args = append(d.args, p.tokenText())
	}
	return d
}

func (p *corefileParser) parseDirectives(b *serverBlock) error {
	for p.hasMoreTokens() {
		if p.tokenText() == "}" {
			if !b.hasBraces {
				return &SyntaxError{Line: p.tokens[p.pos].line, Why: "unmatched closing brace"}
			}
			b.end = p.tokens[p.pos].end
			p.pos++
			return nil
		}
		d, err := p.parseDirective()
		if err != nil {
			return err
		}
		b.directives = append(b.directives, d)
	}
	if b.hasBraces {
		return &SyntaxError{Line: b.line, Why: "the block that starts here has no closing brace"}
	}
	b.end = len(p.data)
	return nil
}

// parseDirective reads a plugin's line and its nested block.
func (p *corefileParser) parseDirective() (pluginDirective, error) {
	d := pluginDirective{name: p.tokenText(), line: p.tokens[p.pos].line}
	depth := 0
	for p.pos++; p.hasMoreTokens(); p.pos++ {
		switch text := p.tokenText(); {
		case text == "{":
			depth, d.nested = depth+1, true
		case depth == 0 && p.atLineStart():
			return d, nil
		case text == "}" && depth == 0:
			return d, &SyntaxError{Line: p.tokens[p.pos].line, Why: "a closing brace must be on its own line"}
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

// serverBlocks excludes snippets.
func (c *corefile) serverBlocks() []serverBlock {
	return slices.DeleteFunc(slices.Clone(c.blocks), func(b serverBlock) bool { _, snippet := snippetName(b); return snippet })
}

// expandedDirectives returns a block's directives with imported snippets inlined.
func (c *corefile) expandedDirectives(b serverBlock) []pluginDirective {
	return c.expandSnippets(b.directives, 0)
}

// maxImportDepth stops import cycles, which CoreDNS would reject.
const maxImportDepth = 8

func (c *corefile) expandSnippets(directives []pluginDirective, depth int) []pluginDirective {
	var out []pluginDirective
	for _, d := range directives {
		if d.name == "import" && len(d.args) > 0 && depth < maxImportDepth {
			if snippet, ok := c.snippets[d.args[0]]; ok {
				for _, inner := range c.expandSnippets(snippet, depth+1) {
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

// checkAppendable returns an error if a block without braces would absorb appended text.
func (c *corefile) checkAppendable(where string) error {
	for _, b := range c.blocks {
		if !b.hasBraces {
			return fmt.Errorf("%s: %w", where, &SyntaxError{
				Line: b.line, Why: "this server block has no braces, so it extends to the end of the file and quorate's DNS forwarding " +
					"rule (the stub entry) cannot follow it. Add braces to the block",
			})
		}
	}
	for _, d := range c.imports {
		if imported := c.expandSnippets([]pluginDirective{d}, 0); len(imported) > 0 && imported[0].name != "import" &&
			!imported[len(imported)-1].nested {
			return fmt.Errorf("%s: %w", where, &SyntaxError{
				Line: d.line, Why: "cannot add quorate's DNS forwarding rule (the stub entry) after this import: the imported server " +
					"block has no braces, so CoreDNS would read the entry as part of it. Move the import inside a server block that has " +
					"braces",
			})
		}
	}
	return nil
}

package rfc2136

import (
	"errors"
	"fmt"
	"strings"
)

// A bindToken is a word, a quoted string, or one of { } ;.
type bindToken struct {
	text   string
	line   int
	quoted bool
}

func (t bindToken) isUnquoted(text string) bool { return !t.quoted && t.text == text }

// parseBIND reads the key and include statements of a named.conf file (BIND 9 Administrator Reference Manual, "Configuration File") and
// skips the rest.
func (r *keyFileReader) parseBIND(file, text string) error {
	tokens, line, err := tokenizeBIND(text)
	if err != nil {
		return fmt.Errorf("%s:%d: %w", file, line, err)
	}
	p := bindParser{file: file, tokens: tokens}
	for !p.atEOF() {
		first := p.nextToken()
		switch {
		case first.isUnquoted("key"):
			err = p.parseKeyStatement(r, first.line)
		case first.isUnquoted("include"):
			other := p.nextToken()
			if err = p.expectSemicolon(first.line); err == nil {
				err = r.readInclude(file, first.line, other.text)
			}
		case first.isUnquoted("nsupdate"): // the output of ddns-confgen ends with a sample command, which is not a statement
			for !p.atEOF() && p.tokens[0].line == first.line {
				p.nextToken()
			}
		default:
			err = p.skipStatement(first)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

type bindParser struct {
	file   string
	tokens []bindToken
}

func (p *bindParser) atEOF() bool { return len(p.tokens) == 0 }

// nextToken returns the zero token at the end of the input.
func (p *bindParser) nextToken() bindToken {
	if p.atEOF() {
		return bindToken{}
	}
	t := p.tokens[0]
	p.tokens = p.tokens[1:]
	return t
}

func (p *bindParser) errorAt(line int, why string) error {
	return fmt.Errorf("%s:%d: %s", p.file, line, why)
}

func (p *bindParser) expectSemicolon(line int) error {
	if t := p.nextToken(); !t.isUnquoted(";") {
		return p.errorAt(line, "the statement does not end with a semicolon")
	}
	return nil
}

// parseKeyStatement parses the name and block after the keyword.
func (p *bindParser) parseKeyStatement(r *keyFileReader, line int) error {
	name := p.nextToken().text
	if !p.nextToken().isUnquoted("{") {
		return p.errorAt(line, "invalid key statement: expected key \"name\" { algorithm …; secret \"…\"; };")
	}
	values := map[string]string{}
	for {
		option := p.nextToken()
		if option.isUnquoted("}") {
			break
		}
		if !option.isUnquoted("algorithm") && !option.isUnquoted("secret") {
			return p.errorAt(line, "a key statement must contain only an algorithm and a secret, each followed by a semicolon")
		}
		values[option.text] = p.nextToken().text
		if err := p.expectSemicolon(option.line); err != nil {
			return err
		}
	}
	if err := p.expectSemicolon(line); err != nil {
		return err
	}
	return r.addKey(p.file, line, name, values["algorithm"], values["secret"])
}

func (p *bindParser) skipStatement(t bindToken) error {
	line, depth := t.line, 0
	for {
		switch {
		case t.isUnquoted("{"):
			depth++
		case t.isUnquoted("}"):
			depth--
		case t.isUnquoted(";") && depth <= 0:
			return nil
		}
		if p.atEOF() {
			return p.errorAt(line, "unterminated statement")
		}
		t = p.nextToken()
	}
}

// tokenizeBIND drops #, // and /* */ comments. On error, it also returns the line number.
func tokenizeBIND(text string) ([]bindToken, int, error) {
	var tokens []bindToken
	line := 1
	for text != "" {
		n, token, err := scanBINDToken(text)
		if err != nil {
			return nil, line, err
		}
		if token != nil {
			token.line = line
			tokens = append(tokens, *token)
		}
		line += strings.Count(text[:n], "\n")
		text = text[n:]
	}
	return tokens, line, nil
}

// scanBINDToken returns the length of the first lexeme and its token, which is nil for white space and comments.
func scanBINDToken(text string) (int, *bindToken, error) {
	switch {
	case strings.HasPrefix(text, "#"), strings.HasPrefix(text, "//"):
		comment, _, _ := strings.Cut(text, "\n")
		return len(comment), nil, nil
	case strings.HasPrefix(text, "/*"):
		end := strings.Index(text[2:], "*/")
		if end < 0 {
			return 0, nil, errors.New("unterminated comment")
		}
		return end + 4, nil, nil
	case strings.ContainsAny(text[:1], " \t\r\n"):
		return 1, nil, nil
	case strings.ContainsAny(text[:1], "{};"):
		return 1, &bindToken{text: text[:1]}, nil
	case text[0] == '"':
		end := strings.IndexAny(text[1:], "\"\n")
		if end < 0 || text[1+end] == '\n' {
			return 0, nil, errors.New("unterminated quoted string")
		}
		return end + 2, &bindToken{text: text[1 : 1+end], quoted: true}, nil
	}
	end := unquotedWordEnd(text)
	return end, &bindToken{text: text[:end]}, nil
}

// unquotedWordEnd does not treat // inside a word as a comment, because it can occur in base64.
func unquotedWordEnd(text string) int {
	for i := 1; i < len(text); i++ {
		if strings.ContainsRune(" \t\r\n{};\"#", rune(text[i])) || strings.HasPrefix(text[i:], "/*") {
			return i
		}
	}
	return len(text)
}

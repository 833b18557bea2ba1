package report

import (
	"fmt"
	"html"
	"strings"
)

// markup is an HTML fragment. Untrusted text must be converted with escapeText.
type markup string

func text(s string) markup { return markup(html.EscapeString(s)) }

func textf(format string, args ...any) markup { return text(fmt.Sprintf(format, args...)) }

// tag renders an element. It omits the class attribute if class is empty.
func tag(name, class string, inner ...markup) markup {
	if class != "" {
		class = ` class="` + html.EscapeString(class) + `"`
	}
	return markup("<"+name+class+">") + join(inner...) + markup("</"+name+">\n")
}

// unless returns m, or nothing if value is empty.
func unless(empty string, m markup) markup {
	if empty == "" {
		return ""
	}
	return m
}

func join(parts ...markup) markup {
	var out strings.Builder
	for _, p := range parts {
		out.WriteString(string(p))
	}
	return markup(out.String())
}

func each[T any](list []T, show func(T) markup) markup {
	parts := make([]markup, len(list))
	for i, item := range list {
		parts[i] = show(item)
	}
	return join(parts...)
}

// section renders a section that is labelled by its heading.
func section(id, heading string, inner ...markup) markup {
	id = html.EscapeString(id)
	return markup(`<section aria-labelledby="`+id+`"><h2 id="`+id+`">`) + text(heading) + "</h2>\n" + join(inner...) + "</section>\n"
}

type fact struct{ name, text string }

// factList omits entries without a value.
func factList(facts ...fact) markup {
	return tag("dl", "facts", each(facts, func(f fact) markup {
		return unless(f.text, tag("div", "", tag("dt", "", text(f.name)), tag("dd", "", text(f.text))))
	}))
}

package report

import (
	"fmt"
	"html"
	"strings"

	"quorate.dev/quorate/internal/lists"
)

// safeHTML is an HTML fragment. Untrusted text must be converted with escapeText.
type safeHTML string

func escapeText(s string) safeHTML { return safeHTML(html.EscapeString(s)) }

func escapeTextf(format string, args ...any) safeHTML {
	return escapeText(fmt.Sprintf(format, args...))
}

// htmlElement renders an element. It omits the class attribute if class is empty.
func htmlElement(name, class string, inner ...safeHTML) safeHTML {
	if class != "" {
		class = ` class="` + html.EscapeString(class) + `"`
	}
	return safeHTML("<"+name+class+">") + concatHTML(inner...) + safeHTML("</"+name+">\n")
}

// omitIfEmpty returns m, or nothing if value is empty.
func omitIfEmpty(value string, m safeHTML) safeHTML {
	if value == "" {
		return ""
	}
	return m
}

func concatHTML(parts ...safeHTML) safeHTML {
	var out strings.Builder
	for _, p := range parts {
		out.WriteString(string(p))
	}
	return safeHTML(out.String())
}

func renderEach[T any](list []T, render func(T) safeHTML) safeHTML {
	parts := lists.Map(list, render)
	return concatHTML(parts...)
}

// htmlSection renders a section that is labelled by its heading.
func htmlSection(id, heading string, inner ...safeHTML) safeHTML {
	id = html.EscapeString(id)
	return safeHTML(`<section aria-labelledby="`+id+`"><h2 id="`+id+`">`) + escapeText(heading) + "</h2>\n" + concatHTML(inner...) +
		"</section>\n"
}

type labeledValue struct{ name, text string }

// renderDefinitionList omits entries without a value.
func renderDefinitionList(facts ...labeledValue) safeHTML {
	return htmlElement("dl", "facts", renderEach(facts, func(f labeledValue) safeHTML {
		return omitIfEmpty(f.text, htmlElement("div", "", htmlElement("dt", "", escapeText(f.name)), htmlElement("dd", "",
			escapeText(f.text))))
	}))
}

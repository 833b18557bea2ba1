package main

import (
	"encoding/xml"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

// Dimensions in SVG user units, and colours.
const (
	cellWidth        = 8.4
	lineHeight       = 19
	imageMargin      = 20
	fontSize         = 14
	backgroundColor  = "#1e2227"
	defaultTextColor = "#dfe3e8"
	dimTextColor     = "#8b929b"
)

// sgrEscapePattern matches a Select Graphic Rendition escape sequence (ECMA-48 section 8.3.117).
var sgrEscapePattern = regexp.MustCompile(`\x1b\[([0-9;]*)m`)

type textStyle struct {
	color     string
	bold, dim bool
}

// renderSVG draws the captured lines, without trailing empty ones. The text style carries over from one line to the next.
func renderSVG(command, text string) string {
	lines := strings.Split(text, "\n")
	for len(lines) > 0 && strings.TrimSpace(sgrEscapePattern.ReplaceAllString(lines[len(lines)-1], "")) == "" {
		lines = lines[:len(lines)-1]
	}
	if command != "" {
		lines = append([]string{"\x1b[1m$\x1b[0m " + command, ""}, lines...)
	}
	columns := 0
	for _, line := range lines {
		columns = max(columns, utf8.RuneCountInString(strings.TrimRight(sgrEscapePattern.ReplaceAllString(line, ""), " ")))
	}
	width, height := int(float64(columns)*cellWidth)+2*imageMargin, len(lines)*lineHeight+2*imageMargin
	var out strings.Builder
	fmt.Fprintf(&out, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %d %d" `, width, height, width, height)
	fmt.Fprintf(&out, `font-family="ui-monospace, SFMono-Regular, Menlo, Consolas, DejaVu Sans Mono, monospace" font-size="%d">`+"\n",
		fontSize)
	fmt.Fprintf(&out, `<rect width="100%%" height="100%%" rx="8" fill="%s"/>`+"\n", backgroundColor)
	var p textStyle
	for i, line := range lines {
		p = drawLine(&out, p, line, imageMargin+10+i*lineHeight)
	}
	out.WriteString("</svg>\n")
	return out.String()
}

// drawLine draws one line at y and returns the style at its end.
func drawLine(out *strings.Builder, p textStyle, line string, y int) textStyle {
	x, at := float64(imageMargin), 0
	draw := func(text string) {
		if strings.TrimSpace(text) != "" {
			p.writeTextElement(out, text, x, y)
		}
		x += float64(utf8.RuneCountInString(text)) * cellWidth
	}
	for _, found := range sgrEscapePattern.FindAllStringSubmatchIndex(line, -1) {
		draw(line[at:found[0]])
		for parameter := range strings.SplitSeq(line[found[2]:found[3]], ";") {
			p = p.applySGRParameter(parameter)
		}
		at = found[1]
	}
	draw(line[at:])
	return p
}

// applySGRParameter ignores parameters that the documented programs do not use.
func (p textStyle) applySGRParameter(parameter string) textStyle {
	colors := map[string]string{"31": "#e06c75", "32": "#7fbf7f", "33": "#d7b45f", "36": "#6fb3c0", "39": ""}
	switch parameter {
	case "", "0":
		return textStyle{}
	case "1":
		p.bold = true
	case "2":
		p.dim = true
	case "22":
		p.bold, p.dim = false, false
	default:
		if color, known := colors[parameter]; known {
			p.color = color
		}
	}
	return p
}

// writeTextElement draws text at x. textLength keeps the columns aligned if the viewer substitutes the font.
func (p textStyle) writeTextElement(out *strings.Builder, text string, x float64, y int) {
	color := p.color
	switch {
	case color == "" && p.dim:
		color = dimTextColor
	case color == "":
		color = defaultTextColor
	}
	weight := ""
	if p.bold {
		weight = ` font-weight="bold"`
	}
	fmt.Fprintf(out, `<text x="%.1f" y="%d" fill="%s"%s xml:space="preserve" textLength="%.1f">`, x, y, color, weight,
		float64(utf8.RuneCountInString(text))*cellWidth)
	_ = xml.EscapeText(out, []byte(text)) // writing to a strings.Builder cannot fail
	out.WriteString("</text>\n")
}

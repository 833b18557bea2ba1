package report

import (
	_ "embed"
	"fmt"
	"io"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner/drill"
)

//go:embed page.css
var sheet string

// policy makes browsers block any request from the page.
const policy = "default-src 'none'; style-src 'unsafe-inline'; img-src data:"

// page writes the report as a self-contained HTML page.
func page(w io.Writer, r Report) error {
	headline, tone := headline(r)
	_, err := fmt.Fprintf(w, `<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="%s">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>%s</title>
<link rel="icon" href="data:,">
<style>
%s</style>
</head>
<body>
<main>
%s</main>
</body>
</html>
`, policy, text(strings.TrimPrefix(r.deployment()+": "+headline, ": ")), sheet, join(top(r, headline, tone), drilled(r), parts(r)))
	return err
}

func (r Report) deployment() string {
	if len(r.Parts) == 0 {
		return ""
	}
	return r.Parts[0].Plan.Deployment
}

// top renders the outcome, the command's details and its timing.
func top(r Report, headline string, colour tone) markup {
	detail, sentence, took, code := r.Error, "", "", ""
	if r.Drill != nil {
		detail, sentence = strings.Join(r.Drill.Reasons, "; "), r.Drill.Sentence
	}
	if !r.Ended.IsZero() {
		took, code = view.Briefly(r.Ended.Sub(r.Began)), fmt.Sprint(r.Exit)
	}
	facts := []fact{
		{"Deployment", r.deployment()},
		{"Command", r.Command},
		{"Run by", r.author},
		{"Started", r.Began.UTC().Format(time.DateTime + " UTC")},
		{"Duration", took},
		{"Exit code", code},
	}
	for _, p := range r.Parts {
		if p.Run != nil {
			facts = append(facts, fact{"Run ID", p.Run.ID})
		}
	}
	return tag("header", string(colour),
		unless(sentence, tag("p", "sentence", text(sentence))),
		tag("h1", "", text(headline)),
		each(imageChanges(r), func(c imageChange) markup { return tag("p", "", textf("Image: %s → %s", c.before, c.after)) }),
		unless(detail, tag("p", "detail", text(detail))),
		unless(r.Next, tag("p", "", tag("b", "plain", "Next:"), " ", text(r.Next))),
	) + factList(append(facts, fact{"quorate version", r.Version})...)
}

func headline(r Report) (string, tone) {
	var last Part
	if len(r.Parts) > 0 {
		last = *r.Parts[len(r.Parts)-1]
	}
	switch {
	case r.Drill != nil:
		return "The drill " + r.Drill.Verdict.String(), drillTone(r.Drill.Verdict)
	case last.Plan != nil && len(last.Plan.Refusals) > 0:
		return "Plan refused", bad
	case r.Ended.IsZero():
		return operation(r) + " in progress (or the process was killed)", fair
	case r.Error != "" && last.Run != nil:
		return operation(r) + " did not complete", bad
	case r.Error != "":
		return "Stopped before making any changes", bad
	case last.Plan == nil:
		return "No plan was created", plain
	case last.Plan.Empty():
		return "No changes", good
	case last.Run != nil:
		return operation(r) + " complete", good
	}
	return operation(r) + " planned", plain
}

func drillTone(v drill.Verdict) tone {
	switch v {
	case drill.Passed:
		return good
	case drill.Failed:
		return bad
	case drill.Aborted, drill.Inconclusive:
	}
	return fair
}

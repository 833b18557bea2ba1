package report

import (
	"cmp"
	_ "embed"
	"fmt"
	"io"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner/drill"
)

//go:embed page.css
var stylesheet string

// contentSecurityPolicy makes browsers block any request from the page.
const contentSecurityPolicy = "default-src 'none'; style-src 'unsafe-inline'; img-src data:"

// writeHTMLPage writes the report as a self-contained HTML page.
func writeHTMLPage(w io.Writer, r Report) error {
	headline, style := describeOutcome(r)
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
`, contentSecurityPolicy, escapeText(strings.TrimPrefix(r.deploymentName()+": "+headline, ": ")), stylesheet, concatHTML(renderHeader(r,
		headline, style), renderDrillSection(r), renderRestoreSection(r.Restore), renderEvidenceLimits(r), renderAllPlans(r)))
	return err
}

func (r Report) deploymentName() string {
	if r.Restore != nil {
		return r.Restore.Deployment
	}
	if len(r.Parts) == 0 {
		return ""
	}
	return r.Parts[0].Plan.Deployment
}

// renderHeader renders the outcome, the command's details and its timing.
func renderHeader(r Report, headline string, style styleClass) safeHTML {
	detail, sentence, duration, code := r.Error, "", "", ""
	if r.Drill != nil {
		detail, sentence = strings.Join(r.Drill.Reasons, "; "), r.Drill.Summary
	} else if r.Restore != nil {
		detail, sentence = cmp.Or(strings.Join(r.Restore.Reasons(), "; "), r.Error), r.Restore.Summary
	}
	if !r.Ended.IsZero() {
		duration, code = view.FormatDuration(r.Ended.Sub(r.Began)), fmt.Sprint(r.Exit)
	}
	facts := []labeledValue{
		{"Deployment", r.deploymentName()},
		{"Command", r.Command},
		{"Run by", r.author},
		{"Started", r.Began.UTC().Format(time.DateTime + " UTC")},
		{"Duration", duration},
		{"Exit code", code},
	}
	if r.Restore != nil {
		facts = append(facts, labeledValue{"Run ID", r.Restore.Run})
	}
	for _, p := range r.Parts {
		if p.Run != nil {
			facts = append(facts, labeledValue{"Run ID", p.Run.ID})
		}
	}
	return htmlElement("header", string(style),
		omitIfEmpty(sentence, htmlElement("p", "sentence", escapeText(sentence))),
		htmlElement("h1", "", escapeText(headline)),
		renderEach(findImageChanges(r), func(c imageChange) safeHTML {
			return htmlElement("p", "", escapeTextf("Image: %s → %s", c.before, c.after))
		}),
		omitIfEmpty(detail, htmlElement("p", "detail", escapeText(detail))),
		omitIfEmpty(r.Next, htmlElement("p", "", htmlElement("b", "plain", "Next:"), " ", escapeText(r.Next))),
	) + renderDefinitionList(append(facts, labeledValue{"quorate version", r.Version})...)
}

func describeOutcome(r Report) (string, styleClass) {
	var last PlanRecord
	if len(r.Parts) > 0 {
		last = *r.Parts[len(r.Parts)-1]
	}
	switch {
	case r.Drill != nil:
		return "The drill " + r.Drill.Verdict.String(), drillVerdictStyle(r.Drill.Verdict)
	case r.Restore != nil:
		return restoreHeadline(*r.Restore), drillVerdictStyle(r.Restore.Verdict)
	case last.Plan != nil && len(last.Plan.Refusals) > 0:
		return "Plan refused", styleBad
	case r.Ended.IsZero():
		return operationTitle(r) + " in progress (or the process was killed)", styleWarning
	case r.Error != "" && last.Run != nil:
		return operationTitle(r) + " did not complete", styleBad
	case r.Error != "":
		return "Stopped before making any changes", styleBad
	case last.Plan == nil:
		return "No plan was created", stylePlain
	case last.Plan.Empty():
		return "No changes", styleGood
	case last.Run != nil:
		return operationTitle(r) + " complete", styleGood
	}
	return operationTitle(r) + " planned", stylePlain
}

func drillVerdictStyle(v drill.Verdict) styleClass {
	switch v {
	case drill.Passed:
		return styleGood
	case drill.Failed:
		return styleBad
	case drill.Aborted, drill.Inconclusive:
	}
	return styleWarning
}

package report

import (
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/drill/restoredrill"
)

// restoreHeadline tells a drill from `quorate backup verify`.
func restoreHeadline(r restoredrill.Result) string {
	if r.Run == "" {
		return "The backup verification " + r.Verdict.String()
	}
	return "The restore drill " + r.Verdict.String()
}

// renderRestoreSection renders a trial restore, or nothing if there was none.
func renderRestoreSection(r *restoredrill.Result) safeHTML {
	if r == nil {
		return ""
	}
	facts := append([]labeledValue{
		{"Failure", "None injected; the restore uses only the backup"},
		{"Restored in", "cluster " + r.Cluster + ", namespace " + r.Namespace},
	}, lists.Map(view.RestoreFacts(*r), func(f [2]string) labeledValue { return labeledValue{f[0], f[1]} })...)
	timeline := renderEach(r.Timeline, func(e restoredrill.Event) safeHTML {
		return htmlElement("li", "", escapeText(e.What), " ",
			htmlElement("small", "", escapeTextf("%s UTC, after %s", e.At.Format(time.TimeOnly), view.FormatDuration(e.At.Sub(r.Began())))))
	})
	return htmlSection("restore", "Restore", renderDefinitionList(append(facts, labeledValue{"Query", r.Query})...),
		renderEach(r.Warnings, func(w string) safeHTML { return htmlElement("p", "", escapeText("Warning: "+w)) })) +
		htmlSection("timeline", "Timeline", htmlElement("ol", "", timeline))
}

// renderEvidenceLimits renders what a drill or a trial restore has not measured, and the versions that it ran with.
func renderEvidenceLimits(r Report) safeHTML {
	var notMeasured []string
	switch {
	case r.Drill != nil:
		notMeasured = r.Drill.NotMeasured
	case r.Restore != nil:
		notMeasured = r.Restore.NotMeasured
	}
	items := renderEach(notMeasured, func(text string) safeHTML {
		return htmlElement("li", "", escapeText(strings.ToUpper(text[:1])+text[1:]+"."))
	})
	versions := lists.Map(r.Versions, func(v ClusterVersions) labeledValue {
		return labeledValue{v.Cluster, strings.Join(append([]string{"Kubernetes " + v.Kubernetes}, v.Images...), ", ")}
	})
	return omitIfEmpty(string(items), htmlSection("not-measured", "Not measured", htmlElement("ul", "", items))) +
		omitIfEmpty(strings.Repeat(" ", len(versions)), htmlSection("versions", "Versions", renderDefinitionList(versions...)))
}

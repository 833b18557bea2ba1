package planner

import (
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/dbimport"
	"quorate.dev/quorate/planner/safety/evidence"
)

const codeImportObstacle = "import-obstacle"

// Import is an action of `quorate import`, with what the leader has proposed for it. The job repeats the leader's checks when it starts.
type Import struct {
	Request  dbimport.Request
	Proposal dbimport.Proposal
}

// BuildImport builds the plan that starts, cuts over or aborts an import. It restarts nothing.
func BuildImport(in Input, r Import) *Plan {
	p := runPlanningPasses(newPlanState(in), r, []planningPass{checkPreconditions(effectImports), r.addSteps})
	p.Summary.Added = 0 // only an apply adds replicas
	return p
}

func (r Import) build(in Input) *Plan { return BuildImport(in, r) }

func (Import) evidence(ps *planState) []evidence.Kind { return ps.toleranceEvidence() }

func (r Import) undo() Undo {
	database := ShellQuote(texts.SafeValue(r.Request.Database))
	return map[dbimport.Action]Undo{
		dbimport.Start:   {Command: "quorate import abort " + database},
		dbimport.Cutover: {Final: []string{"writes to the imported database are not replicated back to the source"}},
		dbimport.Abort:   {Command: "quorate import start " + database},
	}[r.Request.Action]
}

func (r Import) addSteps(ps *planState, b *planBuilder) {
	for _, o := range r.Proposal.Obstacles {
		b.addRefusal(Refusal{
			Code: codeImportObstacle, Message: texts.SafeValue(o.Code) + ": " + texts.SafeLine(o.Message),
			Hint: texts.SafeLine(o.Remedy),
		})
	}
	for _, note := range r.Proposal.Notes {
		b.addNote(texts.SafeLine(note))
	}
	if len(b.plan.Refusals) > 0 || r.Proposal.Summary == "" {
		return
	}
	if !r.Proposal.Continues {
		addHealthCheck(ps, b, "")
	}
	b.chainStep(Step{
		ID: "import", Kind: KindHook, Summary: texts.SafeLine(r.Proposal.Summary),
		Why: map[dbimport.Action]string{
			dbimport.Start:   "the copy then continues in the database; see `quorate import status`",
			dbimport.Cutover: "disconnects the source's clients",
			dbimport.Abort:   "the source keeps its data",
		}[r.Request.Action],
		Payload: Payload{Hook: HookImport, Import: r.Proposal.Approve(r.Request)},
	})
}

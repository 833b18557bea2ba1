package load

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/regions"
)

// assertProblemAtLine parses a topology and expects the code at the line, or at problemMarker if line is 0.
func assertProblemAtLine(t *testing.T, text, code string, line int) {
	t.Helper()
	_, problems := Parse([]byte(text), "topology.yaml")
	if line == 0 {
		before, _, ok := strings.Cut(text, problemMarker)
		if !ok {
			t.Fatal("neither a line nor a mark")
		}
		line = 1 + strings.Count(before, "\n")
	}
	if !slices.ContainsFunc(problems, func(p regions.Problem) bool { return p.Code == code && p.Line == line }) {
		t.Fatalf("no %s on line %d in:\n%v", code, line, problems)
	}
	for _, p := range problems {
		doc := slices.IndexFunc(ProblemCodes(), func(d CodeDoc) bool { return d.Code == p.Code })
		if doc < 0 || ProblemCodes()[doc].Severity != p.Severity {
			t.Errorf("%s with severity %s is not documented so", p.Code, p.Severity)
		}
		if p.Severity == regions.SeverityError && p.Hint == "" {
			t.Errorf("no hint: %v", p)
		}
	}
}

// These invalid topologies cannot be made by editing a valid one.
func TestInvalidWholeFiles(t *testing.T) {
	generic := string(mustReadFile(t, "../testdata/good/generic.yaml"))
	group := strings.Replace(generic, "  profile: generic", "  survive: {model: quorum-group, voters: 5} # here\n  profile: generic", 1)
	single := strings.Replace(string(mustReadFile(t, "../testdata/good/smallest.yaml")), "replicas: 3,", "replicas: 1,", 1)
	many := "apiVersion: &a [" + strings.Repeat("1,", 9000) + "]\nspec: {regions: [" + strings.Repeat("{clusters: [{zones: *a}]},", 2) +
		"]}\nkind: Topology"
	tests := []struct {
		name, text, code string
		line             int
	}{
		{"empty", "", codeEmptyFile, 1},
		{"comments", "# nothing\n", codeEmptyFile, 1},
		{"null", "---\n", codeEmptyFile, 1},
		{"too large", strings.Repeat("#\n", regions.MaxFileSize), codeFileTooLarge, 1},
		{"a list", "- a # here\n", codeWrongType, 0},
		{"a word", "hello # here\n", codeWrongType, 0},
		{"control characters", "a: \x01\n", codeNotYAML, 1},
		{"aliases", many, codeTooManyAliases, 1},
		{"voters of a group", group, codeVotersMismatch, 0},
		{"even group", strings.Replace(strings.Replace(group, ", voters: 5", "", 1), "replicas: 1", "replicas: 2", 1), codeEvenVoters, 12},
		{"one replica", single, codeUpdatesStopService, 5},
		{"no survival goal", generic, codeNoSurvivalGoal, 5},
		{
			"too many replicas", "spec:\n  regions: # here\n" + strings.Repeat("    - {clusters: [{replicas: 1000}]}\n", 11) +
				"kind: Topology", codeTooManyReplicas, 0,
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) { assertProblemAtLine(t, tt.text, tt.code, tt.line) })
	}
}

func TestEveryCodeIsDocumentedAndTested(t *testing.T) {
	provoked := map[string]bool{
		codeFileTooLarge: true, codeEmptyFile: true, codeTooManyAliases: true, codeVotersMismatch: true,
		codeEvenVoters: true, codeUpdatesStopService: true, codeNoSurvivalGoal: true, codeTooManyReplicas: true,
		codeTooManyClusters:       true, // by TestTopologySizeLimits
		CodeFractionalSize:        true, // by TestFractionalSizesInTopology
		codeOnlyTwoRegions:        true, // by TestValidTopologies
		codeSeveralDNSServers:     true, // by TestDNSServerProblemMessages
		codeSystemRangesLimitGoal: true, // by TestSystemRangesWarnWithoutChangingTheGoal
		CodeOverlay:               true, // by the script validate.txtar of the command line
		CodeNoDataVolume:          true, // this and the next by [kustomize.TestCheckPitfallsWarnsAboutUserBase]
		CodeSharedNodes:           true,
	}
	for _, doc := range identityCodeDocs() {
		provoked[doc.Code] = true // by TestIdentityValidation
	}
	for _, doc := range databaseCodeDocs() {
		provoked[doc.Code] = true // in validate_database_test.go
	}
	for _, doc := range manifestCodeDocs() {
		provoked[doc.Code] = true // by [session.TestManifestWarnings]
	}
	for _, cases := range [][]invalidTopologyCase{
		invalidYAMLCases(), otherToolSyntaxCases(), invalidProfileCases(), invalidNameCases(), invalidDNSAndRolloutCases(),
		invalidLayoutCases(), invalidSurvivalCases(), invalidDNSServerCases(),
		invalidRFC2136Cases(), invalidNetworkCases(),
	} {
		for _, tt := range cases {
			provoked[tt.code] = true
		}
	}
	for _, code := range []string{regions.CodeTrustedNotCA, regions.CodeTrustedExpired, regions.CodeTrustedNotYetValid} {
		provoked[code] = true // by TestCheckAlsoTrust
	}
	for _, doc := range crossClusterCodeDocs() {
		provoked[doc.Code] = true // by [manifest.TestCrossClusterWarnings] and [manifest.TestEvictionNote]
	}
	for _, doc := range adviceCodeDocs() {
		provoked[doc.Code] = true // by the script validate_advice.txtar of the command line
	}
	for _, doc := range hostNetworkCodeDocs() {
		provoked[doc.Code] = true // by [hostnetwork.TestManifestFindings]
	}
	for _, doc := range connectivityCodeDocs() {
		provoked[doc.Code] = true // by TestRangesThatRuleOutConnectivity and [session.TestCertainFaultIsRefusedOnlyIfNew]
	}
	provoked["profile-command"], provoked["profile-column"] = true, true            // in profile_faults_test.go
	provoked[codeInvalidNonVotingPool], provoked[codePoolsShareQuorum] = true, true // by TestNonVotingPoolValidation

	provoked[codeMissingNodeCIDRs] = true    // by TestNetworkModeRequirements
	provoked[codeInvalidProfileValue] = true // by TestProfileProblemsHaveFileAndLine
	provoked[CodeDocumentsIgnored] = true    // by [session.TestUTF16PatchesBuildOnlyFirstDocument]
	seen := map[string]bool{}
	for _, doc := range ProblemCodes() {
		if seen[doc.Code] || doc.Meaning == "" {
			t.Errorf("code %s is documented twice or not at all", doc.Code)
		}
		seen[doc.Code] = true
		if !provoked[doc.Code] {
			t.Errorf("no test provokes %s", doc.Code)
		}
	}
}

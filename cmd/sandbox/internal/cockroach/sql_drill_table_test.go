package cockroach

import "testing"

func TestDrillTableStoresRowsUntilDropped(t *testing.T) {
	client := &Client{Simulation: newThreeNodeSimulation(t, true), PodUID: "bank-0-uid", Now: testTime, NewClusterID: newTestClusterID}
	const table = "defaultdb.public.quorate_drill"
	for i, step := range []struct {
		statement, want string
		code            int
	}{
		{"UPSERT INTO " + table + " VALUES (1)", "", 1},
		{"CREATE TABLE IF NOT EXISTS " + table + " (n INT8 PRIMARY KEY)", "", 0},
		{"SELECT n FROM " + table, "n\n", 0},
		{"UPSERT INTO " + table + " VALUES (10)", "", 0},
		{"UPSERT INTO " + table + " VALUES (9)", "", 0},
		{"SELECT n FROM " + table, "n\n9\n10\n", 0},
		{"DROP TABLE IF EXISTS " + table, "", 0},
		{"SELECT n FROM " + table, "", 1},
	} {
		if got := client.Run([]string{"sql", "--insecure", "--format=csv", "--execute=" + step.statement}); got.Stdout != step.want ||
			got.ExitCode != step.code {
			t.Errorf("step %d: got %+v, want %q and code %d", i, got, step.want, step.code)
		}
	}
}

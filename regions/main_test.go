package regions_test

import (
	"testing"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func TestMain(m *testing.M) {
	regions.Parse, regions.ParseRecorded = load.Parse, load.ParseRecorded
	regions.RecordedText, regions.ValidatePatch = load.RecordedText, load.ValidatePatch
	m.Run()
}

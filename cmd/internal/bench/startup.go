package main

import (
	"context"
	"time"
)

// startUp measures the process `quorate version` from start to exit.
func startUp(ctx context.Context, b *bench) ([]row, error) {
	const times = 20
	var memory int64
	all, err := repeat(times, func() (time.Duration, error) {
		f, err := b.exec(ctx, b.quorate, "version")
		memory = f.memory
		return f.wall, err
	})
	if err != nil {
		return nil, err
	}
	return []row{{
		what: "start-up of `quorate version`, best of 20", ours: milliseconds(all[0]) + ", " + megabytes(memory), aim: "≤ 40 ms",
	}}, nil
}

//go:build ignore

// Command layer writes the image's only layer to standard output: go run layer.go UNIX_TIME BINARY LICENSE.
//
// GNU tar and the tar of macOS share no flags that set owners and timestamps, and git archive needs a repository.
package main

import (
	"archive/tar"
	"log"
	"os"
	"strconv"
	"time"
)

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: layer UNIX_TIME BINARY LICENSE")
	}
	if err := writeLayer(os.Args[1], os.Args[2], os.Args[3]); err != nil {
		log.Fatalf("cannot write the image layer: %v", err)
	}
}

func writeLayer(unixTime, binary, license string) error {
	seconds, err := strconv.ParseInt(unixTime, 10, 64)
	if err != nil {
		return err
	}
	layer := tar.NewWriter(os.Stdout)
	for _, entry := range []struct {
		name, source string
		mode         int64
	}{
		{"usr/", "", 0o755},
		{"usr/local/", "", 0o755},
		{"usr/local/bin/", "", 0o755},
		{"usr/local/bin/quorate", binary, 0o755},
		{"usr/share/", "", 0o755},
		{"usr/share/doc/", "", 0o755},
		{"usr/share/doc/quorate/", "", 0o755},
		{"usr/share/doc/quorate/LICENSE", license, 0o644},
	} {
		var content []byte
		if entry.source != "" {
			if content, err = os.ReadFile(entry.source); err != nil {
				return err
			}
		}
		header := tar.Header{Name: entry.name, Mode: entry.mode, Size: int64(len(content)), ModTime: time.Unix(seconds, 0)}
		if err := layer.WriteHeader(&header); err != nil {
			return err
		}
		if _, err := layer.Write(content); err != nil {
			return err
		}
	}
	return layer.Close()
}

// What the built-in drivers in Go have in common, apart from the interface.

package main

import (
	"cmp"
	"os"
	"strconv"
	"strings"
	"syscall"
	"text/template"
)

// Integer returns a setting, which ringbench has checked against the description.
func (c Config) Integer(name string) int64 {
	value, _ := strconv.ParseInt(c.Settings[name], 10, 64)
	return value
}

// Boolean returns a setting.
func (c Config) Boolean(name string) bool { return c.Settings[name] == "true" }

// measureDiskBytes counts the blocks of a folder's files, since a mapped file is often sparse.
func measureDiskBytes(dir string) (total int64) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		// A compaction may have removed the file meanwhile.
		if info, err := entry.Info(); err == nil {
			total += 512 * info.Sys().(*syscall.Stat_t).Blocks
		}
	}
	return total
}

// addMeasure adds an entry to `measures` of EngineStats, under the setting that turns it off.
func addMeasure(stats map[string]any, setting, phrase string) {
	if stats["measures"] == nil {
		stats["measures"] = map[string]string{}
	}
	stats["measures"].(map[string]string)[setting] = phrase
}

// syncPath syncs a file or a folder, including what was written through a mapping.
func syncPath(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return cmp.Or(file.Sync(), file.Close())
}

// renderCode fills in the template of an export. An error is a bug, which the glue reports.
func renderCode(source string, data any) string {
	var code strings.Builder
	if err := template.Must(template.New("").Parse(source)).Execute(&code, data); err != nil {
		panic(err)
	}
	return code.String()
}

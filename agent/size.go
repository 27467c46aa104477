package agent

import "symkeep/internal/render"

// Size prints a number of bytes for people, in units of 1024.
func Size(n int64) string { return render.Size(n) }

// Clean keeps text from commanding a terminal.
func Clean(s string) string { return render.Clean(s) }

// CleanLine is Clean for what has to stay on one line, such as the name of a file.
func CleanLine(s string) string { return render.CleanLine(s) }

package texts

import (
	"strings"

	"symkeep/internal/crash/paste"
	"symkeep/internal/sys/lazyre"
)

// This file removes the prefixes that logs, chats and tools write in front of the lines of a crash.

// linePrefix matches what logs write in front of each line.
var linePrefix = lazyre.New(`^(?:` +
	`(?:\pL{3,5}\.? [ \d]\d|\pL{3} \d{4}-\d\d-\d\d) \d\d:\d\d:\d\d(?:\.\d+)?(?: [A-Z]{3,5}| [+-]\d+)? \S+ \S+:(?: |$)(?:\[ *\d+\.\d+\] )?|` + // syslog and journalctl
	`(?:\[ *\d+\.\d+(?: <[ \d.]+>)?\]|\d{10}\.\d{6}) \S+ (?:\S+\[\d+\]|kernel):(?: |$)|` + // journalctl with seconds
	`[\w.-]+ +\| |` + // Docker Compose
	`\[ *\d+\.\d+\](?: |$)|` + // seconds since the start
	`\[\d\d:\d\d:\d\d\][ \w]?:\s*(?:\[Step \d+/\d+\] *)?|` + // TeamCity
	`[^\t]+\t[^\t]+\t\d{4}-\d\d-\d\dT[\d:.]+Z(?: +|$)|` + // gh run view --log
	`\d+: )?` + // CTest
	`(?:\[?(?:(?:\d{4}-)?\d\d-\d\d[T ])?\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?\]?(?: +|$)` + // the time
	`(?:\d\d[OE](?:[ +]|$)|std(?:out|err) [FP](?: |$)|##\[error\]|\S+ \S+\[\d+\]:(?: |$))?)?` + // GitLab, Kubernetes, Azure, journalctl
	`(?:#\d+ \d+\.\d+(?: |$))?(?:\d+:(?: |$))?` + // Docker's build and CTest, also within a CI job
	`(?:\d+ +\d+ [VDIWEF] [^:]*: ?|(?:\d+-\d+/\S+ )?[VDIWEFA]/[^:/]*: ?|\d+-\d+ +\S+ +\S+ +[VDIWEFA] )?`) // logcat and Android Studio

// toolPrefix matches what grep and diff write in front of a line: a file name and a line number, or a sign.
var toolPrefix = lazyre.New(`^(?:[-+]|< |` +
	`(?:(?:[^\s()]*(?:\.(?:log|txt|out|err|crash|ips)(?:\.\d+)?|syslog|tombstone_\d+)|\(standard input\))[:-])?(?:\d{1,7}[:-])?)`)

// dashedName matches a name such as 7-zip.dll. It looks like a line of context from grep, but that follows another line from grep.
var dashedName = lazyre.New(`^\d+-\pL`)

// maxPrefix bounds the search for a prefix, in bytes.
const maxPrefix = 200

func cutPrefix(line string, form lazyre.Regexp) (rest string, found bool) {
	n := len(form().FindString(line[:min(len(line), maxPrefix)]))
	return strings.TrimLeft(line[n:], lineMarks), n > 0
}

// lineMarks has the characters of indentation, code blocks and tables.
const lineMarks = " \t`|"

// withoutPrefixes removes the time stamps of logs, the indentation, and the marks of chats, grep and diff from each line.
func withoutPrefixes(text string) string {
	if strings.Contains(text, "#012#") { // rsyslog writes the line ends within a message in this way
		text = strings.NewReplacer("#012", "\n", "#011", "\t").Replace(text)
	}
	var b strings.Builder
	b.Grow(len(text))
	wantsParameter, afterTool := false, false
	for line := range strings.SplitSeq(text, "\n") {
		if line = strings.Trim(paste.WithoutCellEdge(line), lineMarks); strings.HasSuffix(line, "**") {
			line = strings.Trim(line, "*")
		}
		line, found := cutPrefix(line, linePrefix)
		if !found && (afterTool || !dashedName().MatchString(line)) {
			if line, afterTool = cutPrefix(line, toolPrefix); afterTool {
				line, _ = cutPrefix(line, linePrefix)
			}
		}
		// A terminal may move an id to the next line, and WinDbg's kP has a line for each parameter.
		isParameter := wantsParameter && strings.Contains(line, " = ")
		if !isParameter && !strings.HasPrefix(line, "(BuildId:") {
			b.WriteByte('\n')
		}
		wantsParameter = isParameter && strings.HasSuffix(line, ",") || strings.HasSuffix(line, "(") && strings.Contains(line, "!")
		b.WriteString(line)
	}
	return b.String()
}

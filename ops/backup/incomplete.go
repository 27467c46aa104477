package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/lazyre"
	backupfile "symkeep/raftfsm/backup"
)

// A backup file is finished before its blobs are copied, so a note next to it says how many could not be. FORMAT.md describes it.
const (
	noteSuffix = ".incomplete"
	noteFormat = "%d blobs were missing when symkeep saved this backup\n"
)

func notePath(folder string, info backupfile.Info) string {
	return filepath.Join(folder, idOf(info)+noteSuffix)
}

// noteIncomplete records that a backup in folder lacks blobs.
func noteIncomplete(folder string, info backupfile.Info, missing int64) error {
	return writeWhole(notePath(folder, info), func(f *os.File) error {
		_, err := fmt.Fprintf(f, noteFormat, missing)
		return err
	})
}

// missingBlobs returns the number in the note of a backup, or 0 if it has none.
func missingBlobs(f savedFile) (missing int, err error) {
	path := notePath(filepath.Dir(f.path), f.Info)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	if _, err := fmt.Sscanf(string(text), "%d", &missing); err != nil {
		return 0, errmsg.New(nil, remedy.Say("check %s with `symkeep backup verify --blobs`, then delete the note", f.path), "%s is corrupt", path)
	}
	return missing, nil
}

// removeOldNotes removes the notes of backups that are no longer in folder. It ignores errors, because such a note does no harm.
func removeOldNotes(ctx context.Context, folder string) {
	entries, _ := os.ReadDir(folder)
	notes := slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !noteName().MatchString(e.Name()) })
	if len(notes) == 0 {
		return
	}
	allRead := true
	backups, err := backupsIn(ctx, folder, func(error) { allRead = false })
	if err != nil || !allRead {
		return
	}
	for _, note := range notes {
		id := strings.TrimSuffix(note.Name(), noteSuffix)
		if !slices.ContainsFunc(backups, func(f savedFile) bool { return idOf(f.Info) == id }) {
			_ = durable.Remove(filepath.Join(folder, note.Name()))
		}
	}
}

var noteName = lazyre.New(`^\d{8}T\d{6}\.\d{3}Z-[0-9a-f]{8}\.incomplete$`)

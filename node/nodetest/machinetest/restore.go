package machinetest

import (
	"bytes"
	"os"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/node/offline"
	"symkeep/raftfsm/backup"
)

// BackupFile returns the content of a backup file of the running machine's catalog, without any check.
func (m *Machine) BackupFile() []byte {
	m.T.Helper()
	w, err := backup.New(m.FSM, time.Now())
	m.Check(err)
	defer w.Close()
	var file bytes.Buffer
	_, err = w.WriteTo(&file)
	m.Check(err)
	return file.Bytes()
}

// SaveBackup writes BackupFile to the disk.
func (m *Machine) SaveBackup(path string) {
	m.T.Helper()
	m.Check(os.WriteFile(path, m.BackupFile(), 0o600))
}

// RestoreRequest returns the request that restores the newest backup of the machine's bucket into its data directory.
func (m *Machine) RestoreRequest() api.RestoreRequest {
	return api.RestoreRequest{
		Source: m.BackupURL(), DataDir: m.DataDir,
		BucketCredentialsFile: m.CredentialsFile, BucketTransport: m.Link, BucketPatience: api.RestorePatience,
	}
}

// RestoreWith returns a new, stopped machine with the same bucket. It is restored by a RestoreRequest that change has adjusted.
func (m *Machine) RestoreWith(change func(*api.RestoreRequest)) (*Machine, api.RestoreResult, error) {
	fresh := New(m.T, m.Server)
	fresh.BackupDir = m.BackupDir
	request := fresh.RestoreRequest()
	change(&request)
	result, err := offline.Restore(m.T.Context(), request, nil)
	return fresh, result, err
}

// Restore is RestoreWith for a backup in the bucket. An empty object selects the newest.
func (m *Machine) Restore(object string) (*Machine, api.RestoreResult, error) {
	return m.RestoreWith(func(r *api.RestoreRequest) { r.Object = object })
}

// Restores expects that the newest backup has so many whole packages, and whether its restore reports a loss.
func (m *Machine) Restores(whole int, lacks bool) (*Machine, api.RestoreResult) {
	m.T.Helper()
	fresh, r, err := m.Restore("")
	if err != nil || r.Servable != whole || r.Lacks() != lacks {
		m.T.Fatalf("restore = %+v, %v, want %d whole packages, lacking something: %t", r, err, whole, lacks)
	}
	return fresh, r
}

// RestoreAndServe restores as --restore-from does, and returns the running machine with the number of files that it serves.
func (m *Machine) RestoreAndServe(files []File) (fresh *Machine, result api.RestoreResult, served int) {
	m.T.Helper()
	fresh, result, err := m.RestoreWith(func(r *api.RestoreRequest) { r.Alarm = true })
	m.Check(err)
	fresh.Boot()
	for _, f := range files {
		if fresh.Download(f) == nil {
			served++
		}
	}
	if fresh.HasAlarm(catalog.AlarmRestoreIncomplete) != result.Lacks() {
		m.T.Errorf("alarms = %v after the restore %+v", fresh.FSM.Alarms(), result)
	}
	return fresh, result, served
}

package service

import (
	"path/filepath"
	"strings"
	"unsafe"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/registry"
)

var sendMessageTimeout = windows.NewLazySystemDLL("user32.dll").NewProc("SendMessageTimeoutW")

// extendPath appends a directory to the system-wide PATH, unless it is already listed.
func extendPath(dir string) error {
	key, err := registry.OpenKey(registry.LOCAL_MACHINE, `SYSTEM\CurrentControlSet\Control\Session Manager\Environment`, registry.QUERY_VALUE|registry.SET_VALUE)
	if err != nil {
		return err
	}
	defer key.Close()
	path, _, err := key.GetStringValue("Path") // variables such as %SystemRoot% are not expanded
	if err != nil {
		return err
	}
	for _, entry := range filepath.SplitList(path) {
		expanded, _ := registry.ExpandString(entry)
		if strings.EqualFold(filepath.Clean(expanded), dir) {
			return nil
		}
	}
	if err := key.SetExpandStringValue("Path", strings.TrimSuffix(path, ";")+";"+dir); err != nil {
		return err
	}
	// Without this message, Explorer gives the old PATH to new terminals until the next logon.
	const allWindows, settingChange, abortIfHung, milliseconds = 0xffff, 0x1a, 2, 1000
	if sendMessageTimeout.Find() == nil {
		_, _, _ = sendMessageTimeout.Call(allWindows, settingChange, 0, uintptr(unsafe.Pointer(windows.StringToUTF16Ptr("Environment"))), abortIfHung, milliseconds, 0)
	}
	return nil
}

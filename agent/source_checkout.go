package agent

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"symkeep/internal/sys/localpath"
)

// This file finds the checkout that push runs in, for source files whose recorded paths don't say where they are.

// maxCheckoutDirs bounds a search of the checkout.
const maxCheckoutDirs = 50_000

// withParents returns a directory and its parents, the nearest first. It returns nil for "".
func withParents(dir string) (dirs []string) {
	for dir != "" && !slices.Contains(dirs, dir) {
		dirs = append(dirs, dir)
		dir = filepath.Dir(dir)
	}
	return dirs
}

// checkoutRoot returns the top directory of the checkout, with symbolic links resolved. Outside a checkout, it returns the working directory.
func checkoutRoot() string {
	workDir := realPath(".")
	for _, dir := range withParents(workDir) {
		for _, mark := range []string{".git", ".hg", ".jj", ".svn"} {
			if _, err := os.Lstat(filepath.Join(dir, mark)); err == nil {
				return dir
			}
		}
	}
	return workDir
}

// listCheckout returns the directories of the checkout that may contain the team's Go code, the shallowest first.
func listCheckout() []string {
	root := checkoutRoot()
	if root == "" || root == filepath.Dir(root) { // the whole machine is no checkout
		return nil
	}
	dirs := []string{root}
	for i := 0; i < len(dirs) && len(dirs) < maxCheckoutDirs; i++ {
		entries, _ := os.ReadDir(dirs[i]) // an unreadable directory has no sources to offer
		for _, e := range entries {
			isSkipped := strings.HasPrefix(e.Name(), ".") || slices.Contains([]string{"node_modules", "testdata", "vendor"}, e.Name())
			isInModuleCache := strings.Contains(e.Name(), "@v")
			if e.IsDir() && !isSkipped && !isInModuleCache {
				dirs = append(dirs, filepath.Join(dirs[i], e.Name()))
			}
		}
	}
	return dirs
}

// realFile returns the real path of a file whose recorded name is relative to dir, or "" if there is none.
func realFile(dir, name string) string {
	if dir == "" {
		return ""
	}
	// filepath.Join would take .. behind a symbolic link for the directory that contains the link.
	local, err := localpath.Real(dir + "/" + strings.ReplaceAll(name, `\`, "/"))
	if err != nil {
		return ""
	}
	return local
}

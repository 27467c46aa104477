package symid

import (
	"path"
	"slices"
	"strings"
)

// imageExtensions are the extensions of programs and libraries of Windows, the most common first. catalog.Stem and the private names of
// raftfsm have lists of their own, because those decide which rows the catalog stores.
var imageExtensions = []string{".exe", ".dll", ".sys", ".pyd", ".node", ".ocx", ".scr", ".cpl", ".drv", ".efi", ".ax", ".xll", ".winmd"}

// CutImageExtension returns name without the extension of a Windows image, in any letter case, and whether it has one.
func CutImageExtension(name string) (stem string, ok bool) {
	ext := path.Ext(name)
	if !slices.Contains(imageExtensions, Fold(ext)) {
		return name, false
	}
	return strings.TrimSuffix(name, ext), true
}

// WindowsNames returns the names that the image and the PDB of a module may have.
func WindowsNames(stem string) (names []string) {
	for _, ext := range imageExtensions {
		names = append(names, stem+ext)
	}
	return append(names, stem+".pdb")
}

package api

// MaxZipFiles is the largest number of files that a package may contain to be downloaded as a zip archive.
const MaxZipFiles = 100_000

// Package priority tells the operating system how to share the processors between this process and others. All functions are hints: the
// program also works if a sandbox refuses them.
package priority

// Package crashes makes real crashes with known stacks, and scores the stacks that a tool finds in their dumps.
//
// A generated program is a random graph of functions. Its arguments have a route through the graph for each thread, so the
// functions on each stack are known without any unwinder. A debugger, the judge, adds the addresses, the lines and the frames of
// libraries. Its frames count only as far as they agree with the route.
//
// The caller runs the tool that is measured.
package crashes

// Package symhttp is the HTTP server of a node. It routes requests, turns errors into status codes, limits bodies and time, writes
// the audit log, and answers /livez, /readyz and /metrics. It makes no decisions about packages or files. HTTP follows RFC 9110 and
// 9112. All types are safe for concurrent use once the server runs.
//
// Package node mounts everything else. Each [Group] of routes has a path prefix, a way to read a token, and a small interface to the
// part of the node that does the work. The packages below this one are:
//
//   - apiv1: the groups of /api/v1
//   - compat: the groups for uploaders of other projects
//   - peerv1: the groups of /peer/v1
//   - debugger: all other paths, which belong to debuggers
//   - profiler: the routes of the Firefox Profiler, which get their requests from package debugger
//   - gate: tokens, roles and trusted proxies
//   - conns: connections and TLS
//   - openapi: the description of /api/v1
//
// # Adding a route
//
// A route of /api/v1 needs changes in four files:
//
//  1. In internal/api, write the JSON types and the method of the client. Comment each field, and run `go test ./symhttp/openapi -update`.
//  2. In the file of a group, such as apiv1/retention.go, add a method to the interface, and a row with path, role, audit setting,
//     handler and summary. Make the handler with [Show] if the request has no input, with [Query] for parameters, or with [Change]
//     for a JSON body. Add [Strict] if a misspelt field would remove a limit.
//     Use [AuditBody] for a change whose body contains no secret, and otherwise [AuditRequest].
//  3. Implement the method in the part of the node that node/servers.go passes to the group.
//  4. Write a test. In this package, the test file adds the method to the fake node, world.
//
// The route then appears in /api/v1/openapi.json, and the tests of roles, tokens and refusals cover it. A route of /peer/v1 needs the
// same steps in internal/peerapi and peerv1.
//
// A handler describes each * of its path with openapi.InPath. If the first * is the id of a package, use onPackage or changePackage
// of apiv1, so that the server refuses a pusher whose token is limited to other products. Other routes for pushers have to call
// gate.AuthorizeProduct.
//
// A pusher route refuses push-only tokens unless it is [Route.NonDestructive], and TestPushOnlyRoutes must list it either way. So
// never let one route both add and remove, such as pin and unpin. A handler that sends file contents must obey NoSources in
// access.ScopeOf, whatever the caller's role.
//
// A reader route refuses scoped tokens unless it is [Route.Filtered] or [Route.FilteredForPushers]. Such routes and all pusher routes
// must not name a product outside access.ScopeOf. TestScopes and TestOtherProduct in e2e need requests for them.
//
// # Adding a group
//
// Write a function that takes the group's interface and returns a [Group]. Mount it in node/servers.go, and in newPublic of the
// tests. A group for another protocol sets its own Prefix and Secret; group_test.go has examples.
package symhttp

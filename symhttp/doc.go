// Package symhttp answers all incoming HTTP requests: debuggers, /api/v1, health and metrics on the public address, and /peer/v1
// on the peer address. It is responsible for status codes, headers, conditions, ranges, encodings and timeouts. It makes no
// decisions about packages or files: roles.go declares what other packages have to provide.
//
// A debugger gets one of three answers: the file (200, 206, 304), a miss that is certain (404), or a reset connection. In addition
// there are the statuses 302, 405, 406, 412 and 416, if the request asks for them. Other statuses are not allowed, because some
// clients remember a 401, 429 or 5xx like a miss, or stop asking this server. They repeat a request after a reset. Only a debugger
// that needs a token and does not remember a 401 gets this status: see refuseDebugger.
//
// The protocols are those of SymSrv, SSQP, Breakpad and debuginfod. HTTP follows RFC 9110 and 9112. All types are safe for
// concurrent use.
//
// To add a route of /api/v1:
//
//  1. Write the JSON types and the method of the client in internal/api.
//  2. If the handler needs something from the node, declare the method in an interface of roles.go. Implement it in node or in a
//     package that Node embeds, and on the fake node of the tests, world in world_test.go.
//  3. Add a row with method, path, role, handler and summary to a table of routes, such as the table in packages.go. Make the
//     handler with show if the request has no input, with query for parameters after the "?", or with change for a JSON body. If
//     the path has the id of a package, use onPackage or changePackage. For other variable elements of a path, add a name to
//     pathParams in the package openapi.
//  4. Add a row to docs/api.md, and one to routeRoles in gate_test.go.
//  5. If the route changes something and its body contains no secret, add it to loggedBodies in audit.go, so that the audit log
//     shows the body.
//  6. Tokens may be limited to some products. Routes below /api/v1/packages/* check that. Other routes for pushers have to call
//     mayChange.
package symhttp

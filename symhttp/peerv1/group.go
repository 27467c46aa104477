// Package peerv1 has the routes of /peer/v1, which the members of a cluster send to each other. Each file has one group of routes,
// and the interface that the group needs from the node. The routes need no token, because the peer port has checked the cluster key.
// They are in neither the audit log nor the OpenAPI document.
package peerv1

import (
	"symkeep/symhttp"
	"symkeep/symhttp/gate"
)

// nodeIDLength is the length of the id of a node, in bytes.
const nodeIDLength = 36

// group returns a group with the prefix of /peer/v1.
func group(routes ...symhttp.Route) symhttp.Group {
	return symhttp.Group{Prefix: "/peer/v1/", Routes: routes}
}

// route returns a route for members.
func route(method, path string, h symhttp.Handler, summary string) symhttp.Route {
	return symhttp.Route{Method: method, Path: path, Role: gate.Member, Audit: symhttp.AuditRefusal, Handler: h, Summary: summary}
}

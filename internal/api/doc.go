// Package api has the JSON types, the errors and the client of /api/v1. The server is in symhttp, and the protocol between
// nodes is in peerapi.
//
// Fields are added, never changed; readers ignore unknown ones. Clients are safe
// for concurrent use. Digests and ids travel in their text forms, times in RFC
// 3339, durations in milliseconds.
package api

// Header names of every answer.
const (
	HeaderIndex   = "X-Symkeep-Index"   // applied log index of the answering node
	HeaderCluster = "X-Symkeep-Cluster" // cluster id
	HeaderNode    = "X-Symkeep-Node"    // name of the answering node
)

// HeaderOnlyNode is in an error from the only member of a cluster, whose name would tell the user nothing.
const HeaderOnlyNode = "X-Symkeep-Only-Node"

// Header names of uploads. Offset and length count uncompressed bytes.
const (
	HeaderUploadOffset = "Upload-Offset"
	HeaderUploadLength = "Upload-Length"
	// HeaderUploadPart is the upload.Encoding of an upload in parts.
	HeaderUploadPart = "Upload-Part"
	// HeaderUploadNode is the id of the node that collects the parts.
	HeaderUploadNode = "Upload-Node"
)

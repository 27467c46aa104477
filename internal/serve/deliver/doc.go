// Package deliver sends blobs to clients. Store.Open returns an Answer, which is the unpacked file, the file
// with gzip encoding, or a cabinet. Answer.Body writes all of it or a part to a connection.
//
// No byte is sent unchecked. The package compares each group of a packed blob with its checksum before it
// sends the first byte of the group. It sends an unpacked file without this check only if the whole file was
// checked a short time ago. If a copy turns out to be damaged, the rest of the answer comes from another
// copy.
//
// The package does not know keys, packages or headers, which are the job of symhttp/debugger. The caller provides
// Blobs, which finds the copies. Config.StreamBytes limits the memory for unpacking. All types except Answer
// and Body are safe for concurrent use.
package deliver

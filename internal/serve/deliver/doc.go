// Package deliver sends blobs to clients. Store.Open returns an Answer, which is the unpacked file, the file with gzip or zstd
// encoding, or a cabinet. Answer.Body writes all of it or a part to a connection.
//
// Every download takes the same path, in blocks of about 1 MiB. All requests for a blob share one source, which opens one replica.
// A source has a stream of blocks for each form: packed blocks are read from the replica, and raw and gzip blocks are made from
// packed ones. Each request has a reader, which takes its next block from the first of these places that has it:
//
//  1. A file: the disk cache, or the local replica for packed blocks. These are sent with sendfile.
//  2. Memory, where a block stays while a reader is approaching it and there is room.
//  3. A new load, which all readers of that block wait for.
//
// So no reader waits for another one. A reader that falls too far behind finds that its blocks were evicted, and loads them again
// for itself and its neighbors. A filler writes the loaded blocks to the disk cache in the background.
//
// If goals conflict, the limits on memory and on the disk cache come first, then that a slow client delays nobody, and then that work
// is shared.
//
// A client may pause or be slow, so a Download waits for it without a pinned block, an open cache file or room in the cache.
//
// No byte is sent unchecked. A load verifies the checksums of the packed groups, and a block in a file is verified again after
// blobstore.TrustTime. If a replica turns out to be corrupt, the response continues from another one.
//
// The package does not know keys, packages or headers, which are the job of symhttp/debugger. The caller provides Blobs, which
// finds the replicas. Config.StreamBytes limits the memory of all blocks. All types except Answer, Download and Body are safe for
// concurrent use.
package deliver

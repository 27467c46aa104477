// Package container opens archives and compressed files, member by member, as
// streams: zip and what is built on it (nupkg, snupkg, vsix, apk), 7z, tar, deb, rpm,
// container images, cabinets, and gzip, xz, zstd and bzip2 around a tar or a single file. It
// knows no policy: which members are of use is for the caller to say.
//
// For the files that a product ships, WalkShipped also opens MSI, squashfs and asar, and names
// other installers and images.
//
// Nothing is written to disk and no member is held in memory. One walk takes up to
// 160 MiB, of which the window of zstd is 128; those of xz (64 MiB), bzip2 (4 MiB),
// LZX (2 MiB) and deflate (32 KiB) are smaller. The directory of a zip is read up to
// 32 MiB and takes a few times that, 256 MiB at worst. The names of hard links in an rpm
// wait for the member that has the bytes, within Limits.Names. The header of an rpm in format 6 is read up to
// 64 MiB, and takes a few times that. Only a 7z may take more: its
// dictionaries have up to 260 MiB. The lists of 7z, asar and MSI have the limit of a zip directory.
//
// A Budget bounds what a walk may unpack, so that a small file cannot fill a disk
// or keep a processor busy for ever. Names inside are cleaned, and still
// not to be trusted; see Member.
//
// A Walk runs in the caller's goroutine. A Budget belongs to one goroutine.
package container

package distro

import (
	"path"
	"slices"
	"strings"

	"symkeep/internal/sys/lazyre"
)

// This file has the names of widely used open source software. They decide where a package database has too little evidence.

// knownProjects are source packages of Debian and Alpine. Many of them name a maintainer's private address, as a team's package would.
var knownProjects = strings.Fields(`
	abseil-cpp acl adns aom attr bash brotli busybox bzip2 c-ares c-blosc cairo capnproto cjose cmark cmark-gfm coreutils cpp-httplib
	curl cyrus-sasl dav1d dbus double-conversion dumb-init dwarfutils e2fsprogs elfutils elogind expat faketime fftw file flac fmt
	fontconfig freeipmi freetype fribidi game-music-emu gcc gcompat gdbm gettext giflib glib glibc gmime gmp gnutls graphite2 grep
	grpc gsoap gzip harfbuzz hidapi hiredis http-parser hwloc icu intel-ipsec-mb jansson jbigkit jemalloc jose jq json-c jsoncpp
	jsonnet keyutils kmod krb5 lame lcms2 leveldb libaio libarchive libasyncns libavif libb2 libb64 libblocksruntime libbpf libbsd
	libcap libcap-ng libcddb libcdio-paranoia libcgroup libconfig libcyaml libdeflate libdrm libeconf libedit libev libevent libexif
	libffi libfyaml libgcc libgcrypt libgomp libgpg-error libharu libheif libid3tag libidn libidn2 libinih libiscsi libjpeg-turbo
	liblockfile liblzf libmad libmaxminddb libmd libmicrohttpd libmnl libmongocrypt libmspack libnet libnl3 libnsl libnvme liboauth
	libogg libonig libpcap libpng libpqxx libpsl librdkafka libretls libseccomp libsodium libspng libssh libssh2 libstb libstdc++
	libtasn1 libtirpc libtool libtraceevent libtracefs libucontext libunistring libunwind liburing libusb libutempter libuv libvidstab
	libvorbis libvpx libwebp libwmf libx11 libxcb libxcrypt libxlsxwriter libxml2 libxslt libzip linux-pam lmdb lz4 lzlib lzo
	mariadb-connector-c mbedtls mimalloc modsecurity mongo-c-driver mosquitto mpdecimal mpfr4 munge musl musl-fts musl-obstack ncurses
	ndctl nettle nghttp2 nghttp3 ngtcp2 nspr nss numactl oath-toolkit oniguruma openblas openjpeg openldap openssl opus p11-kit
	paho.mqtt.c paho.mqtt.cpp pango pcre pcre2 pixman poco popt prometheus-cpp protobuf protobuf-c pugixml qrencode raqm re2 readline
	shaderc simdjson simdutf snappy sndio source-highlight sqlcipher sqlite su-exec tcp-wrappers tesseract tiff tini tinycdb
	tomlplusplus udns unixodbc uriparser utf8proc util-linux v4l-utils wolfssl xapian-core xxhash xz xz-utils yajl yaml yaml-cpp
	zeromq zlib zlib-ng zstd zvbi
`)

// isKnownProject reports whether a source package is well known, or is named after the libraries of one.
func isKnownProject(name string) bool {
	return slices.Contains(knownProjects, strings.TrimSuffix(name, "-libs"))
}

// knownLibraries are the libraries of base images, without the prefix lib.
var knownLibraries = strings.Fields(`
	BrokenLocale SegFault acl anl asan atomic attr audit blkid brotlicommon brotlidec brotlienc bsd bz2 c c++ c++abi c_malloc_debug
	cap cap-ng cares com_err crypt crypto curl dl dw elf expat ffi fontconfig freetype gcc_s gcrypt gfortran gmp gnutls gomp gpg-error
	gssapi_krb5 hogweed icudata icui18n icuio icutest icutu icuuc idn2 itm jpeg k5crypto keyutils krb5 krb5support lber ldap lsan lz4
	lzma m md memusage mount mvec ncurses ncursesw nettle nghttp2 nsl nss_compat nss_db nss_dns nss_files nss_hesiod nss_nis
	nss_nisplus p11-kit pam pcprofile pcre pcre2-8 png16 psl pthread quadmath readline resolv rt sasl2 selinux sepol sqlite3 ssh ssh2
	ssl ssp stdc++ symcrypt systemd tasn1 thread_db tinfo tirpc tsan ubsan udev unistring unwind util uuid xml2 xxhash z zstd
`)

var (
	libraryDir = lazyre.New(`^(?:usr/)?lib(?:32|64)?(?:/\w+-linux-(?:gnu|musl)\w*)?/`)
	// libraryName also matches names such as libc-2.31.so and libc.musl-x86_64.so.1.
	libraryName = lazyre.New(`^lib([^./]+?)(?:-\d+\.[.\d]+|\.musl-\w+)?\.so[.\d]*$`)
	loaderName  = lazyre.New(`^(?:ld-(?:linux|musl)[\w-]*|ld-2\.\d+|ld64|ld)\.so[.\d]*$`)

	// knownPlugins matches the plugins of glibc and OpenSSL below a library directory.
	knownPlugins = lazyre.New(`^(?:gconv/(?:[A-Z][^/]*|lib(?:CNS|GB|ISOIR165|JIS|JISX0213|KSC))|audit/sotruss-lib|` +
		`engines-[.\d]+/(?:afalg|capi|loader_attic|padlock|symcryptengine)|ossl-modules/(?:fips|legacy|symcryptprovider))\.so$`)
)

// isKnownLibrary reports whether a path in an image is that of the dynamic loader, or of a well-known library in a system directory.
func isKnownLibrary(inImage string) bool {
	dir := libraryDir().FindString(inImage)
	name := strings.TrimPrefix(inImage, dir)
	switch {
	case dir == "":
		return false
	case name != path.Base(name):
		return knownPlugins().MatchString(name)
	case loaderName().MatchString(name):
		return true
	}
	m := libraryName().FindStringSubmatch(name)
	return m != nil && slices.Contains(knownLibraries, m[1])
}

package loaded

import (
	"strings"

	"symkeep/internal/sys/lazyre"
)

// Crashpad and systemd name ELF libraries without their directories. An application's own libraries look the same there, so only
// well-known names count as system libraries.

var (
	// linuxLibrary requires a version after .so, which distributions add and most applications don't.
	linuxLibrary = lazyre.New(`^(?:ld-musl-\w+|libc\.musl-\w+|lib(?:` + strings.Join(strings.Fields(`
		rt resolv anl nsl nss_\w+ mvec crypt atomic gomp omp gfortran quadmath c\+\+ c\+\+abi unwind ffi
		z bz2 lzma lz4 zstd brotli\w+ expat xml2 pcre pcre2-\d+ icu(?:uc|i18n|data) sqlite3 gmp uuid blkid mount tinfo ncursesw? readline
		ssl crypto gnutls gcrypt nettle krb5 gssapi_krb5 curl curl-gnutls nghttp2 systemd udev dbus-1 selinux cap pam cups
		(?:glib|gobject|gio|gmodule|gthread|gdk_pixbuf|atk-bridge)-2\.0 g[dt]k-\d (?:atk|pango\w*)-1\.0 atspi cairo harfbuzz freetype fontconfig
		png16 jpeg X11 X11-xcb X[a-z]+ xcb(?:-\w+)? xkbcommon wayland-\w+ E?GL (?:EGL|GLX)_\w+ GLX GLdispatch vulkan drm(?:_\w+)? gbm
		nvidia-[\w-]+ cuda asound pulse`), "|") + `))\.so\.[.\d]+$|^lib(?:nss3|nssutil3|nspr4|smime3|plc4|plds4)\.so$`)

	androidLibrary = lazyre.New(`^(?:ld-android|lib(?:art|artbase|android|android_runtime|base|binder|c\+\+|cutils|utils|log|z|gui|hwui|` +
		`sigchain|openjdk|openjdkjvm|EGL|GLESv\d|vulkan|OpenSLES|aaudio|mediandk))\.so$`)
)

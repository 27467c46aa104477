package validate

import "symkeep/internal/sys/lazyre"

// androidLibrary matches the path of a native library in an APK, an app bundle or an Android library archive.
var androidLibrary = lazyre.New(`(?i)\.(?:apk|aab|aar)/.*\.so$`)

// isAndroidData reports whether a file is an archive that is named like a library within an Android package. Android installs only
// files named lib*.so outside the APK, so apps give that name to their data too.
func isAndroidData(path string, id Identity) bool {
	return (id.Class == ClassContainer || id.Class == ClassCompressed) && androidLibrary().MatchString(path)
}

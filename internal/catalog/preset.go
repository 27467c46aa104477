package catalog

import (
	"cmp"
	"slices"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

// Presets returns the public servers that operators can add by name.
//
// Sources: SENTRY_BUILTIN_SOURCES in getsentry/sentry, src/sentry/conf/server.py, and the README of pwndbg/debuginfod.pwndbg.re.
// The names of Chromium and Unity are those of the files that they ship for Windows. Microsoft and Mozilla have no list of names,
// because they serve the modules of whole systems.
func Presets() []Upstream {
	type kinds = []SymbolKind
	symsrv := func(name, url string, k kinds, offers ...string) Upstream {
		return Upstream{Name: name, URL: url, Protocol: ProtocolSymSrv, Kinds: k, Offers: offers}
	}
	debuginfod := func(name, url string, k kinds) Upstream {
		return Upstream{Name: name, URL: url, Protocol: ProtocolDebuginfod, Kinds: k}
	}
	nuget := symsrv("nuget", "https://symbols.nuget.org/download/symbols", kinds{SymbolPortablePDB})
	nuget.NeedsChecksum = true
	chromium := symsrv("chromium", "https://chromium-browser-symsrv.commondatastorage.googleapis.com", kinds{SymbolPE, SymbolPDB},
		"chrome*", "dxcompiler", "elevated_tracing_service", "elevation_service", "eventlog_provider", "libegl", "libglesv2", "mini_installer",
		"notification_helper", "setup", "vk_swiftshader", "vulkan-1")
	chromium.ForbiddenIsMiss = true
	return []Upstream{
		symsrv("microsoft", "https://msdl.microsoft.com/download/symbols", kinds{SymbolPE, SymbolPDB, SymbolPortablePDB}),
		nuget,
		symsrv("mozilla", "https://symbols.mozilla.org", kinds{SymbolPE, SymbolPDB, SymbolBreakpad}),
		symsrv("electron", "https://symbols.electronjs.org", kinds{SymbolPDB, SymbolBreakpad},
			"*electron*", "*ffmpeg*", "*libegl*", "*libglesv2*", "*node*", "*slack*", "*vk_swiftshader*"),
		chromium,
		symsrv("unity", "https://symbolserver.unity3d.com", kinds{SymbolPE, SymbolPDB}, "unity*", "windowsplayer*", "baselib*", "mono*"),
		debuginfod("debian", "https://debuginfod.debian.net", kinds{SymbolELFDebug}),
		debuginfod("ubuntu", "https://debuginfod.ubuntu.com", kinds{SymbolELFDebug}),
		debuginfod("fedora", "https://debuginfod.fedoraproject.org", kinds{SymbolELF, SymbolELFDebug, SymbolSource}),
		debuginfod("arch", "https://debuginfod.archlinux.org", kinds{SymbolELFDebug, SymbolSource}),
	}
}

// redistributed are the binaries of the presets that applications ship. The presets' own patterns are too wide to tell them from a
// team's binaries: mono* also matches monolith.exe.
var redistributed = []string{
	"baselib", "mono-2.0-bdwgc", "mono-2.0-sgen", "monoposixhelper", "unitycrashhandler32", "unitycrashhandler64", "unityplayer", "windowsplayer",
	"baselib_*", "unityplayer_*", "windowsplayer_*", // the names of their PDBs
	"electron", "electron framework", "electron helper", "electron helper (*)", "ffmpeg", "libffmpeg", "node",
	"libegl", "libglesv2", "libvk_swiftshader", "vk_swiftshader", "vulkan-1", "dxcompiler",
	"chrome", "chrome_elf", "chrome_proxy", "chrome_pwa_launcher", "chrome_wer", "elevated_tracing_service", "elevation_service",
	"eventlog_provider", "mini_installer", "notification_helper", "setup",
}

// PresetNames returns the names of the presets as a list for people.
func PresetNames() string {
	var names []string
	for _, p := range Presets() {
		names = append(names, p.Name)
	}
	return strings.Join(names, ", ")
}

// Complete turns what an operator has written into a valid upstream. Without a URL, the name selects a preset, whose kinds the
// operator may replace. Errors wrap ErrInvalid.
func (u Upstream) Complete() (Upstream, error) {
	u.Name, u.Protocol = strings.ToLower(u.Name), Protocol(strings.ToLower(string(u.Protocol)))
	u.URL, u.Proxy = cleanURL(u.URL), cleanURL(u.Proxy)
	u.Only, u.Never, u.AllowHosts = trimAll(u.Only), trimAll(u.Never), trimAll(u.AllowHosts)
	if err := checkSupported(cmp.Or(u.URL, u.Name)); err != nil {
		return u, err
	}
	var preset Upstream
	if i := slices.IndexFunc(Presets(), func(p Upstream) bool { return p.Name == u.Name }); i >= 0 {
		preset = Presets()[i]
	}
	if u.URL == "" && upstreamNameForm().MatchString(u.Name) {
		if preset.Name == "" {
			return u, errmsg.New(ErrInvalid, remedy.Say("specify one, or use one of the presets (%s)", PresetNames()),
				"upstream %s has no URL", u.Name)
		}
		if len(u.Kinds) == 0 && cmp.Or(u.Protocol, preset.Protocol) == preset.Protocol {
			u.Kinds = preset.Kinds
		}
		u.URL, u.Offers, u.NeedsChecksum = preset.URL, preset.Offers, u.NeedsChecksum || preset.NeedsChecksum
		u.ForbiddenIsMiss = u.ForbiddenIsMiss || preset.ForbiddenIsMiss
	}
	if u.Protocol == "" && (strings.Contains(u.URL, "://debuginfod") || strings.HasSuffix(u.URL, "/buildid")) {
		u.Protocol = ProtocolDebuginfod
	}
	if u.Protocol = cmp.Or(u.Protocol, preset.Protocol, ProtocolSymSrv); u.Protocol == ProtocolDebuginfod {
		u.URL = strings.TrimSuffix(u.URL, "/buildid") // other programs want it in the URL
	}
	if u.Own && u.IsPreset() {
		return u, errmsg.New(ErrInvalid, remedy.Say("use --only to allow specific names instead"),
			"upstream %s: --own would send your private file names to a public server", u.Name)
	}
	return u, u.Validate()
}

// Addresses of stores that cannot be upstreams.
var (
	folderForm = lazyre.New(`(?i)^(srv\*)?([.~]*[\\/]|[a-z]:|(file|smb|cifs|nfs):)[^*]*$`)
	bucketForm = lazyre.New(`(?i)^(s3|gs|az):|[?&](sig|(x-amz-|x-goog-)?signature)=`)
)

// checkSupported says what to do with a store that cannot be an upstream.
func checkSupported(address string) error {
	switch {
	case folderForm().MatchString(address):
		return errmsg.New(ErrInvalid, remedy.Say("to copy the files from a file share or directory, use `symkeep import --follow DIR`"),
			"an upstream needs an HTTP URL")
	case bucketForm().MatchString(address):
		return errmsg.New(ErrInvalid, remedy.Say("use the HTTP URL of a public bucket, without a query string, or mount the bucket and run `symkeep import --follow DIR`"),
			"signed requests are not supported")
	}
	return nil
}

// trimAll removes the blanks that people write after the commas of a list.
func trimAll(texts []string) (trimmed []string) {
	for _, text := range texts {
		trimmed = append(trimmed, strings.TrimSpace(text))
	}
	return trimmed
}

// cleanURL writes the scheme in lower case, and removes the slashes at the end, because some servers refuse a doubled slash.
func cleanURL(url string) string {
	url = strings.TrimSpace(url)
	if scheme, rest, ok := strings.Cut(url, "://"); ok {
		return strings.ToLower(scheme) + "://" + strings.TrimRight(rest, "/")
	}
	return url
}

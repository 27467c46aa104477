package runtimes

import (
	"slices"
	"strings"

	"symkeep/internal/catalog"
)

// windowsStems are the stems of the core binaries of Windows and its C++ runtime, and of their PDBs. The list has no patterns and no
// common words, such as version or explorer, because a team might use those for its own files.
var windowsStems = strings.Fields(`
	ntdll wntdll kernel32 wkernel32 kernelbase wkernelbase user32 wuser32 win32u wwin32u gdi32 wgdi32 gdi32full wgdi32full
	rpcrt4 wrpcrt4 imm32 wimm32 sspicli wsspicli advapi32 sechost combase ole32 oleaut32 shell32 shlwapi shcore comctl32 comdlg32
	ws2_32 mswsock wsock32 iphlpapi dnsapi winhttp wininet urlmon iertutil netapi32 mpr secur32 schannel crypt32 cryptbase cryptsp
	bcryptprimitives ncrypt rsaenh wintrust msasn1 setupapi cfgmgr32 devobj powrprof userenv profapi psapi imagehlp dbghelp dbgcore
	apphelp clbcatq msctf uxtheme dwmapi propsys wintypes windows.storage kernel.appcore twinapi.appcore coremessaging
	coreuicomponents textinputframework windowscodecs gdiplus usp10 dwrite d2d1 dcomp dxgi dxcore d3d9 d3d11 d3d12 d3d12core
	d3dcompiler_47 opengl32 glu32 winmm dsound dinput8 xinput1_4 mmdevapi audioses avrt mfplat wtsapi32 winsta ntmarta wldp
	wow64 wow64cpu wow64win wow64base wow64con mscoree mscoreei
	ntoskrnl ntkrnlmp ntkrnlpa ntkrpamp win32k win32kbase win32kfull dxgkrnl fltmgr wdf01000
	msvcrt msvcp_win ucrtbase ucrtbased
	vcruntime140 vcruntime140.amd64 vcruntime140.i386 vcruntime140.arm64 vcruntime140_1 vcruntime140_1.amd64 vcruntime140_1.arm64
	msvcp140 msvcp140.amd64 msvcp140.i386 msvcp140.arm64`)

// IsWindowsName reports whether a file name is that of a core part of Windows. Microsoft publishes these names, so they are nobody's
// secret, whatever was pushed under them.
func IsWindowsName(name string) bool { return slices.Contains(windowsStems, catalog.Stem(name)) }

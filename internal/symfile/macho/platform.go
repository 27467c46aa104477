package macho

import "strings"

// Before LC_BUILD_VERSION, each platform had its own command for the minimum version.
const (
	cmdMinIOS     = 0x25
	cmdMinTVOS    = 0x2f
	cmdMinWatchOS = 0x30
)

// The PLATFORM constants of mach-o/loader.h.
const (
	platformMacOS             = 1
	platformIOS               = 2
	platformTVOS              = 3
	platformWatchOS           = 4
	platformCatalyst          = 6
	platformIOSSimulator      = 7
	platformTVOSSimulator     = 8
	platformWatchOSSimulator  = 9
	platformVisionOS          = 11
	platformVisionOSSimulator = 12
)

var systems = map[uint32]string{
	platformIOS: "iOS", platformTVOS: "tvOS", platformWatchOS: "watchOS", platformVisionOS: "visionOS", platformCatalyst: "Mac Catalyst",
	platformIOSSimulator: "iOS simulator", platformTVOSSimulator: "tvOS simulator", platformWatchOSSimulator: "watchOS simulator",
	platformVisionOSSimulator: "visionOS simulator",
}

// System returns the operating system that the slice was built for, such as "iOS". It is empty for macOS, and if the slice does not say.
func (s *Slice) System() string { return systems[s.platform] }

// notePlatform prefers macOS, because a library for both macOS and Mac Catalyst names the two.
func (s *Slice) notePlatform(platform uint32) {
	if s.platform == 0 || platform == platformMacOS {
		s.platform = platform
	}
}

// noteMinVersion reads one of the older commands, with which only the processor tells a simulator from a device.
func (s *Slice) noteMinVersion(command uint32) {
	device, simulator := uint32(platformIOS), uint32(platformIOSSimulator)
	switch command {
	case cmdMinTVOS:
		device, simulator = platformTVOS, platformTVOSSimulator
	case cmdMinWatchOS:
		device, simulator = platformWatchOS, platformWatchOSSimulator
	}
	if strings.HasPrefix(s.Arch(), "arm") {
		s.notePlatform(device)
	} else {
		s.notePlatform(simulator)
	}
}

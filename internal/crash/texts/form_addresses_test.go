package texts_test

import (
	"errors"
	"testing"

	"symkeep/internal/crash/texts"
)

func TestBareAddresses(t *testing.T) {
	for text, want := range map[string]string{
		"0x1a4":                       "\n*[0 ] unnamed-program+0x1a4:L",
		"> 0X08000068\r\n":            "\n*[0 ] unnamed-program+0x8000068:L",
		"0x08000068, 0x08000101\n0x4": "\n*[0 ] unnamed-program+0x8000068:L unnamed-program+0x8000101:L:E unnamed-program+0x4:L:E",
	} {
		if got := stacksIn(text); got != want {
			t.Errorf("%q:\n%s\nwant\n%s", text, got, want)
		}
	}
	c, err := texts.CrashFromText("log", []byte("0x101"), texts.ReturnOffsets)
	if err != nil || !c.Modules[0].Absolute || !c.Threads[0].Frames[0].Return {
		t.Errorf("as a return address: %+v, %v", c, err)
	}
	for _, text := range []string{"20270109", "0x", "0x1g", "0x00000000000000001", "checksum:\n0x08000068\n", "EIP: 0x00100120", " , "} {
		if _, err := texts.CrashFromText("log", []byte(text), texts.ExactOffsets); !errors.Is(err, texts.ErrNoFrames) {
			t.Errorf("%q: %v, want ErrNoFrames", text, err)
		}
	}
}

func FuzzFirmware(f *testing.F) {
	for _, seed := range []string{"0x1a4 0x08000068", zephyrCortexM, espRISCV} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, err := texts.CrashFromText("log", []byte(text+"\n"+text), texts.ExactOffsets)
		if err == nil && c.Validate() != nil {
			t.Errorf("crash %+v: %v", c, c.Validate())
		}
	})
}

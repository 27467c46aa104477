package releases

import "testing"

func TestMicrocontrollerIsNotLinux(t *testing.T) {
	if got := (platform{linux, "0x53"}).String(); got != "AVR" {
		t.Errorf("platform = %q, want AVR", got)
	}
}

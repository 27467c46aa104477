package texts_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/crash/texts"
)

const (
	eventText = `Faulting application name: shop.exe, version: 1.0.0.0, time stamp: 0x68862e21
Faulting module name: Cart Core.dll, version: 1.2.0.0, time stamp: 0x68862e99
Exception code: 0xc0000005
Fault offset: 0x0000000000001a2b
Faulting process id: 0x0x21CC
Faulting application start time: 0x01d944f1a426cc92
Faulting module path: C:\Shop\Cart Core.dll
`
	eventXML = `<EventData>
  <Data Name="AppName">shop.exe</Data>
  <Data Name="AppVersion">1.0.0.0</Data>
  <Data Name="AppTimeStamp">68862e21</Data>
  <Data Name="ModuleName">Cart Core.dll</Data>
  <Data Name="ModuleVersion">1.2.0.0</Data>
  <Data Name="ModuleTimeStamp">68862e99</Data>
  <Data Name="ExceptionCode">c0000005</Data>
  <Data Name="FaultingOffset">00001a2b</Data>
  <Data Name="ProcessId">0x21cc</Data>
</EventData>
`
	werReport = `EventType=BEX64
Sig[0].Name=Anwendungsname
Sig[0].Value=shop.exe
Sig[1].Value=1.0.0.0
Sig[2].Value=68862e21
Sig[3].Name=Fehlermodulname
Sig[3].Value=Cart Core.dll
Sig[4].Value=1.2.0.0
Sig[5].Value=68862e99
Sig[6].Value=0000000000001a2b
Sig[7].Value=c0000005
Sig[8].Value=0000000000000008
`
	eventStack = "Windows NT  exception 0xc0000005\n*[0 ] Cart Core.dll#68862e99+0x1a2b ..."
)

var _ = addSamples(map[string]sample{
	"event without line breaks": {"Faulting module name: cart.dll, version: 1.2.0.0, time stamp: 0x68862e21 Exception code: 0xc0000005 Fault offset: 0x00001a2b Process: 0x39ac",
		"Windows NT  exception 0xc0000005\n*[0 ] cart.dll#68862e21+0x1a2b ..."},
	"event in Markdown": {"- **Faulting module:** `cart.dll`, version `1.2.0.0`, time stamp `0x68862e21`\n- Exception code: `0xc0000005` (access)\n- Fault offset: `0x00001a2b`",
		"Windows NT  exception 0xc0000005\n*[0 ] cart.dll#68862e21+0x1a2b ..."},
	"event":                 {eventText, eventStack},
	"event as XML":          {eventXML, eventStack},
	"event in one line":     {`<Data>shop.exe</Data><Data>1.0.0.0</Data><Data>68862e21</Data><Data>Cart Core.dll</Data><Data>1.2.0.0</Data><Data>68862e99</Data><Data>c0000005</Data><Data>00001a2b</Data>`, eventStack},
	"event as text and XML": {eventText + eventXML, eventStack},
	"event from PowerShell": {"Id           : 1000\nMessage      : " + strings.NewReplacer("\n", "\n               ", "time stamp: ", "time\n   stamp: ").Replace(eventText), eventStack},
	"event of Windows Vista": {"Faulting application shop.exe, version 1.0.0.0, time stamp 0x68862e21, faulting module Cart Core.dll, version 1.2.0.0, " +
		"time stamp 0x68862e99, exception code 0xc0000005, fault offset 0x00001a2b, process id 0x21c.", eventStack},
	"event in French": {"Nom du module défaillant\u00a0: Cart Core.dll, version\u00a0: 1.2.0.0, horodatage\u00a0: 0x68862e99\n" +
		"Code d’exception\u00a0: 0xc0000005\nDécalage d’erreur\u00a0: 0x00001a2b\n", eventStack},
	"event in Japanese": {"アプリケーション名: shop.exe、バージョン: 1.0.0.0、タイム スタンプ: 0x68862e21\nモジュール名: Cart Core.dll、バージョン: 1.2.0.0、タイム スタンプ: 0x68862e99\n" +
		"例外コード: 0xc0000005\n障害オフセット: 0x00001a2b\n", eventStack},
	"event 1001 of a packaged app": {"Event Name: MoAppCrash\nP1: Shop_1.0.0.0_x64__abc\nP2: praid:App\nP3: 1.0.0.0\nP4: 68862e21\nP5: Cart Core.dll\nP6: 1.2.0.0\n" +
		"P7: 68862e99\nP8: c0000005\nP9: 0000000000001a2b\n", eventStack},
	"Report.wer": {werReport, eventStack},
	"events of two builds": {eventText + strings.NewReplacer("68862e99", "68870000", ".dll,", ".dll_unloaded,").Replace(eventText),
		eventStack + "\n[0 ] Cart Core.dll#68870000+0x1a2b:G ..."},
	"event without a module": {strings.Replace(eventText, "Cart Core.dll", "unknown", 1),
		`crash: the Windows event lists "unknown" instead of the faulting module: collect a crash dump`},
	"Report.wer of a hang": {"EventType=AppHangB1\nSig[0].Value=shop.exe\nSig[1].Value=1.0.0.0\nSig[2].Value=68862e21\nSig[3].Value=1a2b\nSig[4].Value=67246080\n",
		`crash: the Windows error report of type "AppHangB1" contains no module and offset: collect a crash dump`},
})

// TestDamagedEvents expects that no other field takes the place of a field that is missing or cut off.
func TestDamagedEvents(t *testing.T) {
	for _, event := range []string{eventText, eventXML, werReport} {
		var versions []string
		lines := strings.SplitAfter(event, "\n")
		for i := range lines {
			versions = append(versions, strings.Join(slices.Delete(slices.Clone(lines), i, i+1), ""))
		}
		for i := range event {
			versions = append(versions, event[:i], event[i:])
		}
		for _, text := range versions {
			c, err := texts.CrashFromText("event", []byte(text), texts.ExactOffsets)
			if err != nil {
				continue
			}
			m := c.Modules[0]
			if !strings.HasSuffix("Cart Core.dll", m.Name) || m.Timestamp != 0x68862e99 && m.Timestamp != 0 || c.Threads[0].Frames[0].Offset != 0x1a2b {
				t.Errorf("%s\ngot %s", text, describe(c))
			}
		}
	}
}

var _ = addPrinters(map[string]printer{"event": {whole: func(stack []trueFrame) string {
	return fmt.Sprintf("Faulting module name: %s.dll, version: 1.0.0.0, time stamp: 0x68862e21\nException code: 0xc0000005\nFault offset: 0x%016x",
		stem(stack[0].name()), stack[0].offset())
}}})

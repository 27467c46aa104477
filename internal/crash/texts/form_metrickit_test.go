package texts_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/crash/texts"
)

const metricBase = 0x104c00000

func metricFrame(name string, offset, address uint64, samples int, sub ...string) string {
	return fmt.Sprintf(`{"binaryUUID" : %q, "offsetIntoBinaryTextSegment" : %d, "sampleCount" : %d, "subFrames" : [%s], "binaryName" : %q, "address" : %d}`,
		shopUUID, offset, samples, strings.Join(sub, ",\n"), name, address)
}

func metricNode(name string, offset uint64, samples int, sub ...string) string {
	return metricFrame(name, offset, metricBase+offset, samples, sub...)
}

func metricTree(root string) string {
	return `{"callStacks" : [{"threadAttributed" : true, "callStackRootFrames" : [` + root + `]}], "callStackPerThread" : true}`
}

var metricPayload = `{"hangDiagnostics" : [{"callStackTree" : ` +
	metricTree(metricNode("dyld", 0x10, 9, metricNode("Shop", 0x20, 2), metricNode("Shop", 0x30, 7))) + `}],
"crashDiagnostics" : [{"callStackTree" : ` + metricTree(metricNode("Shop", 0x40, 1, metricNode("Shop", 0x50, 1))) + `,
"diagnosticMetaData" : {"exceptionType" : 1, "signal" : 11}}]}`

var _ = addSamples(map[string]sample{
	"MetricKit": {metricPayload, `EXC_BAD_ACCESS (signal 11)
[0 hang 1, thread 0, 7 of 9 samples] Shop#+0x30 dyld#+0x10:R
[0 hang 1, thread 0, 2 of 9 samples] Shop#+0x20 dyld#+0x10:R
*[0 crash 1, thread 0] Shop#+0x40 Shop#+0x50:R`},
	"MetricKit with bases": {metricTree(metricFrame("Shop", metricBase, metricBase+0x40, 1, metricFrame("Shop", metricBase, metricBase+0x50, 1))),
		"\n*[0 diagnostic 1, thread 0] Shop#+0x40 Shop#+0x50:R"},
	"MetricKit with one sample": {metricTree(metricFrame("dyld", 0xf, metricBase+0x10, 1, metricNode("Shop", 0x20, 1))),
		"\n[0 diagnostic 1, thread 0, 1 of 1 samples] Shop#+0x20 dyld#+0x10:R"},
})

// TestCutMetricKit expects an error or a note if the text ends within the frames of a diagnostic.
func TestCutMetricKit(t *testing.T) {
	start := strings.LastIndex(metricPayload, `"callStackRootFrames"`)
	for end := range strings.LastIndex(metricPayload, "]}]") {
		c, err := texts.CrashFromText("payload", []byte(metricPayload[:end]), texts.ExactOffsets)
		if err == nil && (len(c.Threads) != 2 || end > start && len(c.Notes) == 0) {
			t.Fatalf("after %d bytes: %s, notes %q", end, describe(c), c.Notes)
		}
	}
}

var _ = addPrinters(map[string]printer{"MetricKit": {whole: func(stack []trueFrame) (frames string) {
	for _, f := range slices.Backward(stack) {
		frames = metricFrame(f.name(), f.offset(), f.address, 1, frames)
	}
	return metricTree(frames)
}}})

package find

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"symkeep/internal/render"
)

// writeDump writes the report about a dump for a terminal: one row per module, and no keys. The conclusion comes last, because a
// terminal shows the end of a long text.
func (o overview) writeDump(w io.Writer) error {
	d := render.NewDump(o.report.Modules)
	own, vendor := slices.Concat(d.Complete, d.Lacking), d.Vendor
	if o.missing {
		own, vendor = d.Lacking, nil
	}
	vendorRows := [][]string{{"SYSTEM MODULE", "STATE"}}
	for _, l := range vendor {
		vendorRows = append(vendorRows, []string{l.Name, l.VendorState()})
	}
	ownRows := [][]string{{"MODULE", "STATE", "DETAILS"}}
	for _, l := range own {
		details := l.Reason()
		if id, product, version := l.Package(); details == "" && id != "" {
			details = fmt.Sprintf("%s %s, package %s", product, version, render.PackageID(w, id))
		}
		ownRows = append(ownRows, []string{l.Name, l.State(), details})
	}
	var err error
	for _, rows := range [][][]string{vendorRows, ownRows} {
		if len(rows) > 1 {
			err = cmp.Or(err, render.Table(w, rows))
			fmt.Fprintln(w)
		}
	}
	for _, text := range render.UpstreamsOfDump(o.report.Modules) {
		err = cmp.Or(err, render.Wrap(w, "", text))
	}
	return cmp.Or(err, render.Wrap(w, "", d.Sentence()), render.WriteAdvice(w, d.Lacking))
}

package catalog

import "time"

// LabelTransactionDate has the date and time of the SymStore transaction, deb or rpm that a package was imported from, in the
// layout time.DateTime. A store does not record its time zone.
const LabelTransactionDate = "symstore-date"

// TransactionTime returns the time of the transaction that the package was imported from, read as UTC. It is zero for other
// packages.
func (p Package) TransactionTime() time.Time {
	text, imported := p.Labels[LabelTransactionDate]
	if !imported {
		return time.Time{}
	}
	t, _ := time.Parse(time.DateTime, text)
	return t
}

// Built returns the date of the build: the time of the transaction if the package was imported, and otherwise the time of the
// push. A transaction with a date after its import counts as built at the import.
func (p Package) Built() time.Time {
	pushed := p.ID.Time().UTC()
	if t := p.TransactionTime(); !t.IsZero() && t.Before(pushed) {
		return t
	}
	return pushed
}

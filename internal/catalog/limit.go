package catalog

import "slices"

// A Limit lists the products that a token may change. An empty Limit allows all products. A package has the Limit of the
// token that pushed it, and cannot change what debuggers get for other products.
type Limit []string

// Excludes reports whether the token must not change a product.
func (l Limit) Excludes(product string) bool { return len(l) > 0 && !slices.Contains(l, product) }

// Covers reports whether l allows every product that other does.
func (l Limit) Covers(other Limit) bool {
	return len(l) == 0 || len(other) > 0 && !slices.ContainsFunc(other, l.Excludes)
}

// Or returns the products that either limit allows, in sorted order.
func (l Limit) Or(other Limit) Limit {
	if len(l) == 0 || len(other) == 0 {
		return nil
	}
	both := slices.Concat(l, other)
	slices.Sort(both)
	return slices.Compact(both)
}

// And returns the products that both limits allow. They must have a product in common.
func (l Limit) And(other Limit) Limit {
	if len(l) == 0 {
		return other
	}
	return slices.DeleteFunc(slices.Clone(l), other.Excludes)
}

// Separated reports whether the token of one of two packages must not change the product of the other. The files of such
// packages never conflict, because one push could then make the other fail.
func (p Package) Separated(o Package) bool {
	return p.LimitedTo.Excludes(o.Product) || o.LimitedTo.Excludes(p.Product)
}

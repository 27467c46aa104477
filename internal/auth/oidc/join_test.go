package oidc

import (
	"slices"
	"testing"

	"symkeep/internal/catalog"
)

// TestJoinReaders expects that several rules never open sources that none of them allows.
func TestJoinReaders(t *testing.T) {
	reader := func(noSources bool, products ...string) catalog.Grant {
		return catalog.Grant{Role: catalog.RoleReader, Products: products, NoSources: noSources}
	}
	for _, tt := range []struct{ a, b, want catalog.Grant }{
		{reader(false, "a"), reader(false, "b"), reader(false, "a", "b")},
		{reader(false, "a"), reader(true, "b"), reader(true, "a", "b")},
		{reader(false, "a"), reader(true, "a"), reader(false, "a")},
		{reader(false, "a"), reader(true), reader(true)},
		{reader(true, "a"), reader(false), reader(false)},
	} {
		if got := join([]catalog.Grant{tt.a, tt.b}); !got.Scope().Equal(tt.want.Scope()) {
			t.Errorf("join(%v, %v) = %v, want %v", tt.a, tt.b, got, tt.want)
		}
	}
}

// TestJoinRoles expects that the highest role wins in any order, and does not gain the products of a lower one.
func TestJoinRoles(t *testing.T) {
	reader := catalog.Grant{Role: catalog.RoleReader}
	pusher := catalog.Grant{Role: catalog.RolePusher, Products: []string{"a"}}
	for _, grants := range [][]catalog.Grant{{reader, pusher}, {pusher, reader}} {
		if got := join(grants); got.Role != pusher.Role || !slices.Equal(got.Products, pusher.Products) {
			t.Errorf("join(%v) = %v, want %v", grants, got, pusher)
		}
	}
}

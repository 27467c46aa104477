package symhttp_test

import (
	"testing"

	"symkeep/internal/symid"
)

// TestCompressedPDB checks that only clients that support it are redirected to a PDB in an MSFZ container,
// whatever other clients have requested before.
func TestCompressedPDB(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	id := must(symid.ParseDebugID("497B72F6390A44FC878E5A2D63B6CC4B1"))
	w.add(t, "my foo.pdb", []byte("compressed"), symid.MSFZKey("my foo.pdb", id))
	w.add(t, "both.pdb", []byte("compressed, too"), symid.MSFZKey("both.pdb", id))
	w.add(t, "both.pdb", []byte("plain"), symid.PDBKey("both.pdb", id))
	w.add(t, "plain.pdb", []byte("as ever"), symid.PDBKey("plain.pdb", id))
	addr := start(t, testConfig(), w.public(t))
	const folder, accept = "/497B72F6390A44FC878E5A2D63B6CC4B1/", "Accept: application/msfz0, */*"
	for range 3 { // the third answer comes from memory
		ask(t, addr, "GET", "/my%20foo.pdb"+folder+"my%20foo.pdb", "Accept: */*").want(t, 404, nil, nil)
		ask(t, addr, "GET", "/both.pdb"+folder+"both.pdb").want(t, 200, []byte("plain"), nil)
		ask(t, addr, "GET", "/my%20foo.pdb"+folder+"my%20foo.pdb", accept).want(t, 302, nil, map[string]string{
			"Location": "/my%20foo.pdb/497b72f6390a44fc878e5a2d63b6cc4b1/msfz0/my%20foo.pdb", "X-Ms-Symbol-Format": "application/msfz0", "Cache-Control": "no-store"})
		ask(t, addr, "GET", "/my%20foo.pdb"+folder+"msfz0/my%20foo.pdb", accept).want(t, 200, []byte("compressed"), nil)
		ask(t, addr, "GET", "/my%20foo.pdb"+folder+"msfz0/my%20foo.pdb").want(t, 200, []byte("compressed"), nil)
		ask(t, addr, "HEAD", "/both.pdb"+folder+"both.pdb", accept).want(t, 302, nil, nil)
		ask(t, addr, "GET", "/plain.pdb"+folder+"plain.pdb", accept).want(t, 200, []byte("as ever"), nil)
		ask(t, addr, "GET", "/none.pdb"+folder+"none.pdb", accept).want(t, 404, nil, nil)
	}
}

package nodeauth

import "symkeep/internal/catalog"

// SessionKeys returns the keys for the browser sessions of a cluster, beginning with the one for new sessions. During a change of the
// cluster key every member accepts that one, and afterwards the old sessions no longer open. For Plain, the key is no secret.
func (r Ring) SessionKeys(cluster catalog.ClusterID) [][]byte {
	label := "symkeep sessions of " + string(cluster)
	keys := [][]byte{r.inUse().derive(label, 32)}
	if !r.Settled() {
		keys = append(keys, r.keys[1-r.use].derive(label, 32))
	}
	return keys
}

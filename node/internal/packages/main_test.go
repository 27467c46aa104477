package packages_test

import (
	"testing"

	"symkeep/node/nodetest/partstest"
)

func TestMain(m *testing.M) { partstest.Main(m) }

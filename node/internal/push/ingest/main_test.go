package ingest_test

import (
	"os"
	"testing"

	"symkeep/node/nodetest/partstest"
)

func TestMain(m *testing.M) { os.Exit(partstest.Main(m)) }

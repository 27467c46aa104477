# Checks code that is newer than the first release, which commit 08e4caf is. Run it with `make lint`.
version: "2"
run:
  build-tags: [corpus, sweep, upgrade, large, faults, slow, toolchains]
  timeout: 15m
issues:
  new-from-rev: 08e4caf61ff19766db4e130a17df8f1ebd076ce4
  max-issues-per-linter: 0
  max-same-issues: 0
linters:
  default: standard # errcheck, ineffassign, staticcheck, unused
  disable: [govet] # scripts/lint.sh runs go vet on all code
  enable: [bodyclose, errorlint, misspell, nolintlint, unconvert, wastedassign]
  settings:
    misspell:
      ignore-rules: [mosquitto] # the name of a package
    errcheck:
      exclude-functions: # their failure shows at the next read, or at the other end
        - (*bufio.Writer).Write # Flush returns the error
        - (*encoding/json.Encoder).Encode
        - (*github.com/spf13/pflag.FlagSet).SetAnnotation # of a flag that was added just before
        - (*os.Process).Kill
        - (*os.Process).Signal
        - (net.Conn).SetDeadline
        - (net.Conn).SetReadDeadline
        - (net.Conn).SetWriteDeadline
        - (net/http.ResponseWriter).Write
        - io.WriteString
    errorlint:
      errorf: false # %v hides a cause that callers must not test
    staticcheck:
      checks: [all, -QF*, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022]
  exclusions:
    presets: [std-error-handling]
    rules:
      - path: _test\.go # an ignored error shows in what the test compares
        linters: [errcheck]
      - source: '^\s+render\.Wrap\(' # prints like fmt.Fprintln, whose errors do not count either
        linters: [errcheck]

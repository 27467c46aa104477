# The files of a release. Run `make dist`, which prepares tmp/share and sets RELEASE, PACKAGE_VERSION, MAINTAINER and HOMEPAGE.
# Nothing here depends on the machine or the clock, so two builds of one commit with one version of Go are identical.
version: 2
project_name: symkeep
snapshot:
  version_template: "{{ .Env.PACKAGE_VERSION }}"
changelog:
  disable: true

builds:
  - main: ./cmd/symkeep
    env: [CGO_ENABLED=0]
    targets: [linux_amd64] # scripts/dist.sh replaces these with SYSTEMS
    flags: [-trimpath, -buildvcs=false]
    ldflags: ["-s -w -X main.version={{ .Env.RELEASE }}"]
    mod_timestamp: "{{ .CommitTimestamp }}"
    hooks:
      post: scripts/offer-program.sh "{{ .Path }}" {{ .Os }} {{ .Arch }}

archives:
  - name_template: "symkeep_{{ .Env.RELEASE }}_{{ .Os }}_{{ .Arch }}"
    formats: [tar.gz]
    format_overrides:
      - {goos: windows, formats: [zip]}
    builds_info: {owner: root, group: root, mode: 0755, mtime: "{{ .CommitDate }}"}
    files:
      - {src: LICENSE, info: &plain {owner: root, group: root, mode: 0644, mtime: "{{ .CommitDate }}"}}
      - {src: tmp/share/share/doc/symkeep/THIRD-PARTY-LICENSES.txt, dst: THIRD-PARTY-LICENSES.txt, info: *plain}
      - {src: "*.md", info: *plain}
      - {src: docs, info: *plain}
      - {src: deploy, info: *plain}
      - {src: kits, info: *plain}
      - {src: "tmp/share/share/man/man1/*", dst: man/man1, info: *plain}
      - {src: tmp/share/share/bash-completion/completions/symkeep, dst: completions/symkeep.bash, info: *plain}
      - {src: tmp/share/share/zsh/site-functions/_symkeep, dst: completions/_symkeep, info: *plain}
      - {src: tmp/share/share/fish/vendor_completions.d/symkeep.fish, dst: completions/symkeep.fish, info: *plain}
      - {src: tmp/share/share/symkeep/completion.ps1, dst: completions/symkeep.ps1, info: *plain}

nfpms:
  - formats: [deb, rpm]
    file_name_template: "{{ .ConventionalFileName }}"
    maintainer: "{{ .Env.MAINTAINER }}"
    homepage: "{{ .Env.HOMEPAGE }}"
    license: Apache-2.0
    section: devel
    description: |-
      clustered symbol server
      Builds push their debug symbols to any node. The cluster validates them,
      and serves them to WinDbg, Visual Studio, gdb, lldb and minidump tools.
    mtime: "{{ .CommitDate }}"
    contents:
      - {src: "tmp/share/share/bash-completion/completions/symkeep", dst: /usr/share/bash-completion/completions/symkeep}
      - {src: "tmp/share/share/fish/vendor_completions.d/symkeep.fish", dst: /usr/share/fish/vendor_completions.d/symkeep.fish}
      - {src: "tmp/share/share/zsh/site-functions/_symkeep", dst: /usr/share/zsh/vendor-completions/_symkeep, packager: deb}
      - {src: "tmp/share/share/zsh/site-functions/_symkeep", dst: /usr/share/zsh/site-functions/_symkeep, packager: rpm}
      - {src: "tmp/share/share/man/man1/*", dst: /usr/share/man/man1}
      - {src: tmp/share/share/doc/symkeep, dst: /usr/share/doc/symkeep, type: tree}
      - {src: tmp/share/share/symkeep, dst: /usr/share/symkeep, type: tree}
      - {src: tmp/share/lib/systemd/system/symkeep.service, dst: /lib/systemd/system/symkeep.service, packager: deb}
      - {src: tmp/share/lib/systemd/system/symkeep.service, dst: /usr/lib/systemd/system/symkeep.service, packager: rpm}
      # Nodes offer these programs for download.
      - {src: "tmp/programs/for-{{ .Arch }}", dst: /usr/lib/symkeep, type: tree}
    scripts:
      postinstall: deploy/package/postinstall.sh
      preremove: deploy/package/preremove.sh
    overrides:
      deb: {dependencies: [passwd], recommends: [ca-certificates]}
      rpm: {dependencies: [/usr/sbin/useradd]}
    deb: {compression: zstd}
    rpm: {compression: zstd, buildhost: symkeep}

checksum:
  name_template: SHA256SUMS

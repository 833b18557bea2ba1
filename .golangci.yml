# golangci-lint v2; its version is pinned in .tools/lint/go.mod. Run it with `make lint`.
# Only the linters listed here are enabled.
version: "2"

run:
  build-tags: [soak] # other build tags cover only a few short files
  timeout: 45m # includes compiling everything with a cold cache
  allow-serial-runners: true # a second run waits for the first
  relative-path-mode: cfg
  modules-download-mode: readonly

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

formatters:
  enable: [gci, gofumpt]
  settings:
    gofumpt:
      module-path: quorate.dev/quorate
    gci:
      sections: [standard, default, prefix(quorate.dev/quorate)]
      custom-order: true

linters:
  default: none
  enable:
    - contextcheck
    - cyclop
    - errcheck
    - errorlint
    - exhaustive
    - forbidigo
    - gochecknoglobals
    - gochecknoinits
    - govet
    - importas
    - modernize
    - nolintlint
    - revive
    - staticcheck
    - unparam
    - unused
    - usetesting

  settings:
    cyclop:
      max-complexity: 15
    errcheck:
      # Output errors are detected by the command's final flush, not on each write.
      # Closing an os.Root flushes nothing.
      exclude-functions: [fmt.Fprint, fmt.Fprintf, fmt.Fprintln, (*os.Root).Close]
    exhaustive:
      default-signifies-exhaustive: true
    importas:
      no-unaliased: true
      alias:
        - pkg: github.com/miekg/dns # our own package is called dns too
          alias: mdns
        - pkg: k8s.io/api/(\w+)/(v[\w\d]+)
          alias: $1$2
        - pkg: k8s.io/apimachinery/pkg/apis/meta/v1
          alias: metav1
        - pkg: k8s.io/apimachinery/pkg/api/errors
          alias: apierrors
    modernize:
      disable: [fmtappendf, slicesbackward, stringsbuilder] # their rewrites are no clearer
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
          arguments: [disable-stuttering-check]
        - name: package-comments
        - name: context-as-argument
        - name: error-naming
        - name: error-strings
    staticcheck:
      checks: [all, -QF*, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022] # no style checks; revive checks names and doc comments
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^os\.Exit$
          msg: only main exits; return an error or an exit code
        - pattern: ^(fmt\.Print(f|ln)?|print|println)$
          msg: write to the writer that was passed in
        - pattern: ^time\.Sleep$
          msg: wait for a condition, with a deadline
        - pattern: ^time\.(Now|Since|Until|After|AfterFunc|Tick|NewTimer|NewTicker)$
          msg: a pure package has no clock; take the time as a value

  exclusions:
    generated: strict
    rules:
      # These aliases are documented in the internal package that they refer to.
      - path: ^regions/survival\.go$
        linters: [revive]
        text: "exported:"
      # The simulator answers queries from memory, so its Observe method takes no context.
      - linters: [contextcheck]
        text: Observe->Observe\$1->
      # Only pure packages are forbidden to read the clock.
      - path-except: ^(regions|dns|kustomize|planner|internal/profiles|internal/survival)/[^/]+\.go$
        linters: [forbidigo]
        text: a pure package has no clock
      - path: ^cmd/(quorate|sandbox|internal/e2e/(certmanager|flux))/(.*/)?main\.go$
        linters: [forbidigo]
        text: only main exits
      # Tests are exempt from the complexity, global variable and style rules, but not from error checks.
      - path: _test\.go$
        linters: [cyclop, gochecknoglobals, unparam, contextcheck, revive, exhaustive]
      - path: _test\.go$
        linters: [forbidigo]
        text: (a pure package has no clock|write to the writer|only main exits)
      # Tests may sleep: to advance virtual time in testing/synctest, or between polls that have a deadline.
      - path: _test\.go$
        linters: [forbidigo]
        text: wait for a condition

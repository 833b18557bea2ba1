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
    - depguard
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
    depguard:
      # Shows violations in editors. The tests in cmd/devtools/architecture enforce these rules and others.
      rules:
        pure:
          list-mode: lax
          files: ["${config-path}/{regions,dns,kustomize,planner}/*.go", "${config-path}/kustomize/{profiles,lint,adopt,startup,answers}/*.go", "${config-path}/internal/{hooks,manifest,profiles,safety,survival}/*.go", "!$test"]
          deny:
            - {pkg: os$, desc: pure packages take an fs.FS}
            - {pkg: os/exec, desc: pure packages must not start processes}
            - {pkg: path/filepath, desc: "paths inside an fs.FS are slash-separated: use path"}
            - {pkg: net/http, desc: pure packages do no I/O}
            - {pkg: crypto/rand, desc: pure packages take their source of randomness as a parameter}
            - {pkg: math/rand, desc: pure packages take their source of randomness as a parameter}
            - {pkg: k8s.io/client-go, desc: only adapters may call the Kubernetes API}
            - {pkg: sigs.k8s.io/kustomize/api, desc: only kustomize/build calls krusty}
            - {pkg: github.com/miekg/dns, desc: only the adapters under dns/ may use the DNS wire format}
            - {pkg: quorate.dev/quorate/regions/kube, desc: pure packages must not import adapters}
            - {pkg: quorate.dev/quorate/kustomize/build, desc: pure packages must not import adapters}
            - {pkg: quorate.dev/quorate/kustomize/tree, desc: pure packages must not import adapters}
            - {pkg: quorate.dev/quorate/dns/, desc: pure packages must not import adapters}
            - {pkg: quorate.dev/quorate/planner/, desc: pure packages must not import the engine}
        regions:
          list-mode: lax
          files: ["${config-path}/regions/**", "!$test"]
          deny:
            - {pkg: quorate.dev/quorate/dns, desc: "regions must not import dns, kustomize or planner"}
            - {pkg: quorate.dev/quorate/kustomize, desc: "regions must not import dns, kustomize or planner"}
            - {pkg: quorate.dev/quorate/planner, desc: "regions must not import dns, kustomize or planner"}
        survival:
          list-mode: lax
          files: ["${config-path}/internal/survival/*.go", "!$test"]
          deny:
            - {pkg: quorate.dev/quorate, desc: the fault tolerance calculation imports no other package of this module}
        hooks:
          list-mode: lax
          files: ["${config-path}/internal/hooks/*.go", "!$test"]
          allow: [quorate.dev/quorate/internal/survival, quorate.dev/quorate/internal/shellscript, quorate.dev/quorate/internal/lists]
          deny:
            - {pkg: quorate.dev/quorate, desc: "internal/hooks may import only survival, shellscript and lists from this module"}
        dns:
          list-mode: lax
          files: ["${config-path}/dns/**", "!$test"]
          deny:
            - {pkg: quorate.dev/quorate/kustomize, desc: dns and kustomize must not import each other}
            - {pkg: quorate.dev/quorate/planner, desc: dns must not import planner}
            - {pkg: quorate.dev/quorate/regions/kube, desc: adapters must not import each other}
        kustomize:
          list-mode: lax
          files: ["${config-path}/kustomize/**", "!$test"]
          deny:
            - {pkg: quorate.dev/quorate/dns, desc: dns and kustomize must not import each other}
            - {pkg: quorate.dev/quorate/planner, desc: kustomize must not import planner}
            - {pkg: quorate.dev/quorate/regions/kube, desc: adapters must not import each other}
        engine:
          list-mode: lax
          files: ["${config-path}/planner/*/**", "!$test"]
          deny:
            - {pkg: k8s.io/client-go, desc: the engine must use its port interfaces instead of adapters or clients}
            - {pkg: github.com/miekg/dns, desc: the engine must use its port interfaces instead of adapters or clients}
            - {pkg: quorate.dev/quorate/regions/kube, desc: the engine must use its port interfaces instead of adapters or clients}
            - {pkg: quorate.dev/quorate/kustomize/build, desc: the engine must use its port interfaces instead of adapters or clients}
            - {pkg: quorate.dev/quorate/kustomize/tree, desc: the engine must use its port interfaces instead of adapters or clients}
            - {pkg: quorate.dev/quorate/dns/, desc: the engine must use its port interfaces instead of adapters or clients}
        command:
          list-mode: lax
          files: ["${config-path}/{regions,dns,kustomize,planner}/**"]
          deny:
            - {pkg: quorate.dev/quorate/cmd, desc: library packages must not import cmd}
            - {pkg: github.com/spf13/cobra, desc: only cmd may parse the command line}
            - {pkg: github.com/spf13/viper, desc: only cmd/internal/cli may read CLI configuration}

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
      - path-except: ^(regions|dns|kustomize|planner|internal/hooks|internal/survival)/[^/]+\.go$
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

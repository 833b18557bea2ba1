# golangci-lint v2; its version is pinned in .tools/go.mod. Run it with `make lint`.
# Nothing is on by default: what is listed here is what the project holds itself to.
version: "2"

run:
  build-tags: [soak] # the files with every other tag are few, and short
  timeout: 45m # on a cold cache everything is compiled within it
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
      # A terminal that cannot be written to is noticed by the command's last flush, not by each line.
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
      checks: [all, -QF*, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022] # no matters of taste; names and docs are revive's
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
      # A first line of defence that editors show; cmd/internal/architecture proves the same rules, and more.
      rules:
        pure:
          list-mode: lax
          files: ["${config-path}/{regions,dns,kustomize,planner}/*.go", "${config-path}/kustomize/{profiles,lint,adopt,startup,answers}/*.go", "${config-path}/internal/{hooks,manifest,survival}/*.go", "!$test"]
          deny:
            - {pkg: os$, desc: pure packages take an fs.FS}
            - {pkg: os/exec, desc: pure packages start no process}
            - {pkg: path/filepath, desc: "paths inside an fs.FS are slash-separated: use path"}
            - {pkg: net/http, desc: pure packages do no I/O}
            - {pkg: crypto/rand, desc: randomness is passed in}
            - {pkg: math/rand, desc: randomness is passed in}
            - {pkg: k8s.io/client-go, desc: only adapters talk to clusters}
            - {pkg: sigs.k8s.io/kustomize/api, desc: only kustomize/build calls krusty}
            - {pkg: github.com/miekg/dns, desc: only the adapters below dns speak the wire format}
            - {pkg: quorate.dev/quorate/regions/kube, desc: pure packages do not know adapters}
            - {pkg: quorate.dev/quorate/kustomize/build, desc: pure packages do not know adapters}
            - {pkg: quorate.dev/quorate/kustomize/tree, desc: pure packages do not know adapters}
            - {pkg: quorate.dev/quorate/dns/, desc: pure packages do not know adapters}
            - {pkg: quorate.dev/quorate/planner/, desc: "imports point down: the plan does not know the engine"}
        regions:
          list-mode: lax
          files: ["${config-path}/regions/**", "!$test"]
          allow: [quorate.dev/quorate/kustomize/profiles] # it imports only internal/hooks
          deny:
            - {pkg: quorate.dev/quorate/dns, desc: "imports point down: regions is the bottom"}
            - {pkg: quorate.dev/quorate/kustomize, desc: "imports point down: regions is the bottom"}
            - {pkg: quorate.dev/quorate/planner, desc: "imports point down: regions is the bottom"}
        survival:
          list-mode: lax
          files: ["${config-path}/internal/survival/*.go", "!$test"]
          deny:
            - {pkg: quorate.dev/quorate, desc: the fault tolerance calculation imports no other package of this module}
        hooks:
          list-mode: lax
          files: ["${config-path}/internal/hooks/*.go", "!$test"]
          allow: [quorate.dev/quorate/internal/survival]
          deny:
            - {pkg: quorate.dev/quorate, desc: "imports point down: only internal/survival is below hooks"}
        dns:
          list-mode: lax
          files: ["${config-path}/dns/**", "!$test"]
          deny:
            - {pkg: quorate.dev/quorate/kustomize, desc: dns and kustomize do not know each other}
            - {pkg: quorate.dev/quorate/planner, desc: "imports point down: planner is above dns"}
            - {pkg: quorate.dev/quorate/regions/kube, desc: adapters do not import each other}
        kustomize:
          list-mode: lax
          files: ["${config-path}/kustomize/**", "!$test"]
          deny:
            - {pkg: quorate.dev/quorate/dns, desc: dns and kustomize do not know each other}
            - {pkg: quorate.dev/quorate/planner, desc: "imports point down: planner is above kustomize"}
            - {pkg: quorate.dev/quorate/regions/kube, desc: adapters do not import each other}
        engine:
          list-mode: lax
          files: ["${config-path}/planner/*/**", "!$test"]
          deny:
            - {pkg: k8s.io/client-go, desc: the engine acts through its ports}
            - {pkg: github.com/miekg/dns, desc: the engine acts through its ports}
            - {pkg: quorate.dev/quorate/regions/kube, desc: the engine acts through its ports}
            - {pkg: quorate.dev/quorate/kustomize/build, desc: the engine acts through its ports}
            - {pkg: quorate.dev/quorate/kustomize/tree, desc: the engine acts through its ports}
            - {pkg: quorate.dev/quorate/dns/, desc: the engine acts through its ports}
        command:
          list-mode: lax
          files: ["${config-path}/{regions,dns,kustomize,planner}/**"]
          deny:
            - {pkg: quorate.dev/quorate/cmd, desc: "imports point down: nothing knows the command line"}
            - {pkg: github.com/spf13/cobra, desc: only cmd has a command line}
            - {pkg: github.com/spf13/viper, desc: only cmd/internal/cli has settings}

  exclusions:
    generated: strict
    rules:
      # The clock is forbidden where the core must be pure, not where it is read to be passed in.
      - path-except: ^(regions|dns|kustomize|planner|internal/hooks|internal/survival)/[^/]+\.go$
        linters: [forbidigo]
        text: a pure package has no clock
      - path: ^cmd/(quorate|sandbox|internal/times|internal/e2e/certmanager)/(.*/)?main\.go$
        linters: [forbidigo]
        text: only main exits
      # Tests are laxer in size and in what they share, never in what they check.
      - path: _test\.go$
        linters: [cyclop, gochecknoglobals, unparam, contextcheck, revive, exhaustive]
      - path: _test\.go$
        linters: [forbidigo]
        text: (a pure package has no clock|write to the writer|only main exits)
      # In testing/synctest a sleep is how virtual time passes; elsewhere it paces a poll that has a deadline.
      - path: _test\.go$
        linters: [forbidigo]
        text: wait for a condition

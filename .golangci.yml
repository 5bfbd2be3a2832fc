# Lint rules of all modules. Run per module, from its folder; API types have a second run with .golangci-kal.yml.
version: "2"
run:
  relative-path-mode: gitroot
  build-tags: [e2e, k0scontract, templates]
  allow-parallel-runners: true
linters:
  default: none
  enable:
    - asasalint
    - bidichk
    - bodyclose
    - containedctx
    - contextcheck
    - copyloopvar
    - depguard
    - dupword
    - durationcheck
    - errcheck
    - errchkjson
    - errname
    - errorlint
    - exhaustive
    - exptostd
    - fatcontext
    - forbidigo
    - forcetypeassert
    - funlen
    - gochecknoglobals
    - gochecknoinits
    - gocognit
    - gocritic
    - godoclint
    - godot
    - goheader
    - gomoddirectives
    - gosec
    - govet
    - iface
    - importas
    - ineffassign
    - interfacebloat
    - intrange
    - iotamixing
    - loggercheck
    - makezero
    - misspell
    - modernize
    - nakedret
    - nestif
    - nilerr
    - nilnesserr
    - nilnil
    - noctx
    - nolintlint
    - nosprintfhostport
    - predeclared
    - promlinter
    - reassign
    - recvcheck
    - revive
    - staticcheck
    - testifylint
    - thelper
    - unconvert
    - unparam
    - unused
    - usestdlibvars
    - usetesting
    - wastedassign
    - whitespace
  settings:
    funlen: {lines: 80, statements: 40, ignore-comments: true}
    gocognit: {min-complexity: 15}
    nestif: {min-complexity: 4}
    interfacebloat: {max: 5}
    nakedret: {max-func-lines: 0}
    misspell: {locale: US}
    govet:
      enable-all: true
      disable: [fieldalignment]
    exhaustive: {default-signifies-exhaustive: true}
    nolintlint: {require-explanation: true, require-specific: true}
    gomoddirectives: {replace-local: true, toolchain-forbidden: true}
    goheader: {template: "SPDX-License-Identifier: Apache-2.0"}
    godot: {scope: toplevel, exclude: ['^ \+.*', '^ ?SPDX']}
    # Generated deep-copies take pointers while value methods are right for small values.
    recvcheck: {disable-builtin: false, exclusions: ["*.DeepCopy", "*.DeepCopyInto"]}
    staticcheck: {checks: [all, -ST1000, -ST1003, -ST1016, -QF1008, -ST1020, -ST1021, -ST1022]}
    # A helper for tests and benchmarks is called with t as any other.
    thelper: {tb: {name: false}}
    testifylint: {enable-all: true, disable: [require-error]}
    forbidigo:
      analyze-types: true
      forbid:
        - {pattern: '^http\.Default(Client|Transport)$', msg: "one client per workload cluster"}
        - {pattern: '^clientcmd\.(RESTConfigFrom|BuildConfigFrom|New)', msg: "use kubeconfig.RESTConfig, which rejects plugins and files"}
        - {pattern: '^clustercache\.SetupWithManager$', msg: "use workload.SetupCache, which limits responses"}
        - {pattern: '^time\.(Now|Since|Sleep)$', msg: "take a clock"}
        - {pattern: '^context\.(Background|TO[D]O)$', msg: "take ctx"}
        - {pattern: '^fmt\.Print(|f|ln)$', msg: "log through logr"}
        - pattern: '\.(Create|Update|Patch|Apply|Delete|DeleteAllOf)$'
          pkg: '^sigs\.k8s\.io/controller-runtime/pkg/client$'
          msg: "write through shared/apply"
    importas:
      no-unaliased: true
      alias:
        - {pkg: k8s.io/api/core/v1, alias: corev1}
        - {pkg: k8s.io/api/apps/v1, alias: appsv1}
        - {pkg: k8s.io/api/policy/v1, alias: policyv1}
        - {pkg: k8s.io/apimachinery/pkg/apis/meta/v1, alias: metav1}
        - {pkg: k8s.io/apimachinery/pkg/api/errors, alias: apierrors}
        - {pkg: sigs.k8s.io/controller-runtime, alias: ctrl}
        - {pkg: sigs.k8s.io/cluster-api/api/core/v1beta2, alias: clusterv1}
        - {pkg: github.com/k0smotron/k0smotron/bootstrap/api/v1beta2, alias: bootstrapv1}
        - {pkg: "github.com/k0smotron/k0smotron/controlplane-(incluster|machines)/api/v1beta2", alias: controlplanev1}
    revive:
      rules:
        - {name: argument-limit, arguments: [5]}
        - {name: file-length-limit, arguments: [{max: 500}]}
        - {name: context-as-argument}
        - {name: deep-exit}
        - {name: early-return}
        - {name: exported}
        - {name: flag-parameter}
        - {name: function-result-limit, arguments: [3]}
        - {name: import-shadowing}
        - {name: indent-error-flow}
        - {name: modifies-parameter}
        - {name: package-comments}
        - {name: package-directory-mismatch}
        - {name: receiver-naming}
        - {name: unused-parameter}
        - {name: unused-receiver}
        - {name: var-naming}
    depguard:
      rules:
        api-is-a-leaf:
          files: ["**/api/**", "!$test"]
          list-mode: strict
          allow:
            - $gostd
            - k8s.io/api/core/v1$
            - k8s.io/apimachinery/pkg/apis/meta/v1
            - k8s.io/apimachinery/pkg/runtime
            - k8s.io/apimachinery/pkg/api/resource$
            - k8s.io/apimachinery/pkg/util/intstr$
            - sigs.k8s.io/cluster-api/api/core/v1beta2$
            - sigs.k8s.io/controller-runtime/pkg/scheme$
            - github.com/k0smotron/k0smotron/bootstrap/api
        pure-has-no-io:
          files:
            - "**/internal/desired/**"
            - "**/internal/bootstrapdata/**"
            - "**/internal/userdata/**"
            - "**/internal/state/**"
            - "**/internal/decide/**"
            - "**/internal/report/**"
            - "**/internal/storage/**"
            - "**/shared/k0sconfig/**"
            - "**/shared/k0sversion/**"
            - "!$test"
          deny:
            - {pkg: context, desc: take values}
            - {pkg: os, desc: no I/O}
            - {pkg: net/http, desc: no I/O}
            - {pkg: k8s.io/client-go, desc: no I/O}
            - {pkg: github.com/go-logr/logr, desc: return facts}
        shared-below-all:
          files: ["**/shared/**"]
          deny:
            - {pkg: github.com/k0smotron/k0smotron/bootstrap, desc: upward}
            - {pkg: github.com/k0smotron/k0smotron/controlplane-incluster, desc: upward}
            - {pkg: github.com/k0smotron/k0smotron/controlplane-machines, desc: upward}
        no-sibling:
          files: ["**/bootstrap/**", "**/controlplane-incluster/**"]
          deny: [{pkg: github.com/k0smotron/k0smotron/controlplane-machines, desc: talk through the CAPI contract}]
        incluster-alone:
          files: ["**/controlplane-incluster/**"]
          deny: [{pkg: github.com/k0smotron/k0smotron/bootstrap, desc: talk through the CAPI contract}]
        bootstrap-alone:
          files: ["**/bootstrap/**"]
          deny: [{pkg: github.com/k0smotron/k0smotron/controlplane-incluster, desc: talk through the CAPI contract}]
        machines-bootstrap-api-only:
          files: ["**/controlplane-machines/**"]
          list-mode: lax # in the default mode the deny prefix beats the allow
          allow: [github.com/k0smotron/k0smotron/bootstrap/api]
          deny:
            - {pkg: github.com/k0smotron/k0smotron/bootstrap, desc: only bootstrap/api}
            - {pkg: github.com/k0smotron/k0smotron/controlplane-incluster, desc: talk through the CAPI contract}
        never:
          deny:
            - {pkg: github.com/pkg/errors, desc: errors and %w}
            - {pkg: k8s.io/kubernetes, desc: not a library}
            - {pkg: github.com/k0sproject/k0s, desc: not a library}
            - {pkg: sort, desc: slices}
            - {pkg: math/rand$, desc: math/rand/v2 or crypto/rand}
            - {pkg: k8s.io/utils/pointer, desc: new(expr)}
        no-tests-in-production:
          files: ["!$test", "!**/testenv/**", "!**/e2e/**"]
          deny:
            - {pkg: testing, desc: tests only}
            - {pkg: github.com/onsi, desc: tests only}
            - {pkg: github.com/k0smotron/k0smotron/shared/testenv, desc: tests only}
        one-test-style:
          files: ["$test", "!**/e2e/**"]
          deny: [{pkg: github.com/onsi/ginkgo, desc: tables}]
  exclusions:
    generated: strict
    presets: [std-error-handling]
    rules:
      # An inner err that is handled where it is declared is how Go is written; nilerr, nilnesserr, ineffassign and
      # wastedassign see the harmful cases. Shadows of all other names stay errors.
      - {linters: [govet], text: 'shadow: declaration of "err"'}
      # Tests are read top to bottom: they may be long, set their own context and clock, and write to the cluster they test.
      - {path: '_test\.go', linters: [funlen, gocognit, gochecknoglobals, forcetypeassert, noctx, forbidigo, gosec]}
      # An assertion takes a condition.
      - {path: '_test\.go', linters: [revive], text: flag-parameter}
      # The steps of a scenario are tests, not helpers.
      - {path: 'e2e/scenarios/', linters: [thelper]}
      # Fixtures repeat words.
      - {path: '_test\.go', linters: [dupword]}
      # What tests share is tests: it reads and writes golden files beside them, and parses their flags.
      - {path: 'testenv/', linters: [forbidigo, gochecknoglobals, gosec]}
      - {path: 'shared/testenv/', linters: [revive], text: deep-exit}
      # Scheme builders are package variables filled by init, as in every Kubernetes API.
      - {path: '/api/', linters: [gochecknoglobals, gochecknoinits]}
      # The one writer.
      - {path: 'shared/apply/', linters: [forbidigo], text: shared/apply}
      # The root of a program's context.
      - {path: 'main\.go', linters: [forbidigo], text: context}
      # The lab runs programs, prints and waits in real time; it is a user of the API, not a reconciler.
      - {path: 'e2e/', linters: [forbidigo, gochecknoglobals]}
      # It also runs commands and reads and writes files that it has composed itself, many of them for other users to read.
      - {path: '\.github/tools/', linters: [forbidigo]}
      - {path: 'e2e/|\.github/tools/', linters: [gosec], text: 'G(107|110|115|20[24]|30[1-7]|70\d)'}
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
formatters:
  enable: [gci, gofumpt, golines]
  settings:
    gci: {sections: [standard, default, prefix(github.com/k0smotron/k0smotron)]}
    golines: {max-len: 120, tab-len: 1}
  exclusions:
    generated: strict

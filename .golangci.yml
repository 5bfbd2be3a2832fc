# Lint rules for all modules, run from each module's directory. API types are also linted with .golangci-kal.yml.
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
    # Generated DeepCopy methods have pointer receivers, even on small types that otherwise use value receivers.
    recvcheck: {disable-builtin: false, exclusions: ["*.DeepCopy", "*.DeepCopyInto"]}
    staticcheck: {checks: [all, -ST1000, -ST1003, -ST1016, -QF1008, -ST1020, -ST1021, -ST1022]}
    # Allow testing.TB parameters to be named t.
    thelper: {tb: {name: false}}
    testifylint: {enable-all: true, disable: [require-error]}
    forbidigo:
      analyze-types: true
      forbid:
        - {pattern: '^http\.Default(Client|Transport)$', msg: "use one client per workload cluster"}
        - {pattern: '^clientcmd\.(RESTConfigFrom|BuildConfigFrom|New)', msg: "use kubeconfig.RESTConfig, which rejects plugins and files"}
        - {pattern: '^clustercache\.SetupWithManager$', msg: "use workload.SetupCache, which limits responses"}
        - {pattern: '^time\.(Now|Since|Sleep)$', msg: "inject a clock"}
        - {pattern: '^context\.(Background|TO[D]O)$', msg: "accept a context parameter"}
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
            - github.com/k0smotron/k0smotron/shared/backup/api$
        pure-has-no-io:
          files:
            - "**/internal/desired/**"
            - "**/internal/bootstrapdata/**"
            - "**/internal/userdata/**"
            - "**/internal/shard/**"
            - "**/internal/migrate/convert/**"
            - "**/internal/state/**"
            - "**/internal/stored/**"
            - "**/internal/decide/**"
            - "**/internal/report/**"
            - "**/internal/records/**"
            - "**/internal/restore/**"
            - "**/internal/plan/**"
            - "**/internal/migrate/planner/**"
            - "**/internal/endpoint/*.go"
            - "**/internal/remotehost/*.go"
            - "**/internal/isolation/*.go"
            - "**/internal/importing/*.go"
            - "**/internal/gateway/*.go"
            - "**/internal/patches/*.go"
            - "**/internal/datastore/**"
            - "**/internal/backup/**"
            - "**/shared/backup/{catalog,queue,runs,schedule,steps}/**"
            - "**/shared/podstatus/**"
            - "**/shared/etcddb/*.go"
            - "**/internal/etcd/**"
            - "**/shared/identity/*.go"
            - "**/shared/encryption/*.go"
            - "**/shared/k0sconfig/**"
            - "**/shared/k0sversion/**"
            - "!$test"
          deny:
            - {pkg: context, desc: pure packages do not block}
            - {pkg: os, desc: pure packages perform no I/O}
            - {pkg: net/http, desc: pure packages perform no I/O}
            - {pkg: k8s.io/client-go, desc: pure packages perform no I/O}
            - {pkg: github.com/go-logr/logr, desc: return results for the controller to log}
            - {pkg: go.etcd.io/etcd/client, desc: pure packages perform no I/O}
        hosted-decisions-do-not-write:
          files: ["**/controlplane-incluster/internal/{state,plan,remotehost,isolation,gateway,decide,datastore,backup,report}/**"]
          deny:
            - {pkg: github.com/k0smotron/k0smotron/shared/apply, desc: add an action to the plan}
            - {pkg: github.com/k0smotron/k0smotron/shared/events, desc: add an Event to the plan}
        shared-imports-no-provider:
          files: ["**/shared/**"]
          deny:
            - {pkg: github.com/k0smotron/k0smotron/bootstrap, desc: shared must not import a provider}
            - {pkg: github.com/k0smotron/k0smotron/controlplane-incluster, desc: shared must not import a provider}
            - {pkg: github.com/k0smotron/k0smotron/controlplane-machines, desc: shared must not import a provider}
        no-sibling:
          files: ["**/bootstrap/**", "**/controlplane-incluster/**"]
          deny: [{pkg: github.com/k0smotron/k0smotron/controlplane-machines, desc: providers communicate through the CAPI contract}]
        incluster-is-independent:
          files: ["**/controlplane-incluster/**"]
          deny: [{pkg: github.com/k0smotron/k0smotron/bootstrap, desc: providers communicate through the CAPI contract}]
        bootstrap-is-independent:
          files: ["**/bootstrap/**"]
          deny: [{pkg: github.com/k0smotron/k0smotron/controlplane-incluster, desc: providers communicate through the CAPI contract}]
        machines-bootstrap-api-only:
          files: ["**/controlplane-machines/**"]
          list-mode: lax # In the default mode, the deny prefix would override the allow entry.
          allow: [github.com/k0smotron/k0smotron/bootstrap/api]
          deny:
            - {pkg: github.com/k0smotron/k0smotron/bootstrap, desc: import only bootstrap/api}
            - {pkg: github.com/k0smotron/k0smotron/controlplane-incluster, desc: providers communicate through the CAPI contract}
        forbidden:
          deny:
            - {pkg: github.com/pkg/errors, desc: use errors and %w}
            - {pkg: k8s.io/kubernetes, desc: not a library}
            - {pkg: github.com/k0sproject/k0s, desc: not a library}
            - {pkg: sort, desc: use slices}
            - {pkg: math/rand$, desc: use math/rand/v2 or crypto/rand}
            - {pkg: k8s.io/utils/pointer, desc: use new(expr)}
        no-tests-in-production:
          files: ["!$test", "!**/testenv/**", "!**/e2e/**"]
          deny:
            - {pkg: testing, desc: tests only}
            - {pkg: github.com/onsi, desc: tests only}
            - {pkg: github.com/k0smotron/k0smotron/shared/testenv, desc: tests only}
        one-test-style:
          files: ["$test", "!**/e2e/**"]
          deny: [{pkg: github.com/onsi/ginkgo, desc: use table-driven tests}]
  exclusions:
    generated: strict
    presets: [std-error-handling]
    rules:
      # Shadowing err in an inner scope is idiomatic; nilerr, nilnesserr, ineffassign and
      # wastedassign catch the harmful cases. Shadowing any other name is an error.
      - {linters: [govet], text: 'shadow: declaration of "err"'}
      # Tests may be long, create contexts, use the real clock and write directly to the cluster.
      - {path: '_test\.go', linters: [funlen, gocognit, gochecknoglobals, forcetypeassert, noctx, forbidigo, gosec]}
      # Assertion helpers take boolean parameters.
      - {path: '_test\.go', linters: [revive], text: flag-parameter}
      # The steps of a scenario are tests, not helpers.
      - {path: 'e2e/scenarios/', linters: [thelper]}
      # Grafana's SDK deprecates the classic dashboard schema, but older Grafana releases cannot import its successor.
      - {path: 'e2e/monitoring/', linters: [staticcheck], text: 'SA1019: .*dashboard\.'}
      # Fixtures repeat words.
      - {path: '_test\.go', linters: [dupword]}
      # Test helper packages read and write golden files and parse test flags.
      - {path: 'testenv/', linters: [forbidigo, gochecknoglobals, gosec]}
      - {path: 'shared/testenv/', linters: [revive], text: deep-exit}
      # Record formats are never modified.
      - {linters: [gochecknoglobals], source: 'record\.Format\['}
      # Scheme builders are package variables filled by init, as in every Kubernetes API.
      - {path: '/api/', linters: [gochecknoglobals, gochecknoinits]}
      # shared/apply implements the writes for all other packages.
      - {path: 'shared/apply/', linters: [forbidigo], text: shared/apply}
      # The router forwards the writes of shared/apply.
      - {path: 'remote/router\.go', linters: [forbidigo], text: shared/apply}
      # The migration command is an API client that uses the user's own kubeconfig.
      - {path: 'internal/migrate/', linters: [forbidigo], text: 'shared/apply|kubeconfig\.RESTConfig'}
      # main creates the root context.
      - {path: 'main\.go', linters: [forbidigo], text: context}
      # The lab runs programs, prints and waits in real time; it is an API client, not a reconciler.
      - {path: 'e2e/', linters: [forbidigo, gochecknoglobals]}
      # The lab and the tools construct their own commands and paths, and many of their files must be world-readable.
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

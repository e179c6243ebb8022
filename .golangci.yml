# The Go linters of "make lint". docs/STYLE.md and docs/ARCHITECTURE.md explain the rules.
version: "2"

run:
  allow-parallel-runners: true

issues:
  max-issues-per-linter: 0
  max-same-issues: 0

linters:
  default: standard # errcheck, govet, ineffassign, staticcheck and unused
  enable: [depguard, forbidigo, gochecknoinits, lll, modernize, nolintlint, revive]

  settings:
    # A package stands for all packages below it, unless it ends with $. In the mode "lax", the
    # longest match decides, and an import without a match is allowed.
    depguard:
      rules:
        store-mechanisms-are-independent:
          files:
            - ${config-path}/store/{admission,coordinator,detector,gossip,hint,membership,placement,reap,repair,storage,transfer}/**
            - "!$test"
          deny:
            - {pkg: cartwheel/store/coordinator, desc: &wiring declare an interface for store/node to connect}
            - {pkg: cartwheel/store/gossip, desc: *wiring}
            - {pkg: cartwheel/store/hint, desc: *wiring}
            - {pkg: cartwheel/store/reap, desc: *wiring}
            - {pkg: cartwheel/store/transfer, desc: *wiring}
            - {pkg: cartwheel/store/storepb, desc: &wire messages belong in store/transport}
            - {pkg: google.golang.org/grpc, desc: *wire}

        store-is-deterministic:
          files:
            - ${config-path}/store/**
            - "!${config-path}/store/{client,cmd,credentials/certtest}/**"
            - "!$test"
          deny:
            - {pkg: crypto/rand, desc: take a store.Rand so that a simulation repeats}

        harness-is-generic:
          list-mode: lax
          files:
            - "!${config-path}/store/**"
            - "!${config-path}/harness/{reference,lab}/**"
            - "!$test"
          deny:
            - {pkg: cartwheel/store, desc: reach the reference store through harness/reference}
          allow: [cartwheel/store/build, cartwheel/store/manual]

        pure-packages-only-compute:
          files:
            - ${config-path}/store/{crdt,merkle,quorum,ring,version}/**
            - ${config-path}/harness/{generator,lab/ancestor,lab/strategy}/**
            - ${config-path}/nemesis/{grudge,schedule}/**
            - "!$test"
          deny:
            - {pkg: context, desc: &pure leave input and output and concurrency to the caller}
            - {pkg: io, desc: *pure}
            - {pkg: log, desc: *pure}
            - {pkg: net, desc: *pure}
            - {pkg: os, desc: *pure}
            - {pkg: sync$, desc: *pure}

        one-package-calls-docker:
          files: ["!${config-path}/harness/cluster/docker/*.go", "!$test"]
          deny:
            - {pkg: github.com/docker/docker/client, desc: use harness/cluster/docker}

        one-package-of-random-numbers:
          deny:
            - {pkg: math/rand$, desc: use math/rand/v2}

    errcheck:
      verbose: true # names the types, for an exclusion below
      exclude-functions: [fmt.Fprint, fmt.Fprintf, fmt.Fprintln, (hash.Hash64).Write]

    forbidigo:
      analyze-types: true
      forbid:
        - {pattern: ^context\.TODO$, msg: pass the caller's context}
        - {pattern: ^(log\.Print.*|slog\.Default)$, msg: take a *slog.Logger in Options}
        - {pattern: ^(log\.Fatal.*|os\.Exit)$, msg: return an error to main}
        - {pattern: ^os\.Getenv$, msg: only commands read the environment}
        - {pattern: ^runtime\.NumCPU$, msg: runtime.GOMAXPROCS(0) also knows the limit of a container}
        - {pattern: ^time\.(Now|Since)$, msg: take a clock.Clock or a monotonic func() time.Duration}
        - pattern: ^rand\.(N|Perm|Shuffle|(Int|Uint|Float|ExpFloat|NormFloat)\w*)$
          pkg: ^math/rand
          msg: take a seeded *rand.Rand or a store.Rand

    lll: {line-length: 120, tab-width: 4}

    nolintlint: {require-explanation: true, require-specific: true}

    revive:
      rules:
        - {name: exported, arguments: [disable-stuttering-check]}

    staticcheck:
      checks: [all, -QF*, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -ST1023] # its own defaults

  exclusions:
    rules:
      # Messages stay on one line, so that they can be searched for. So do URLs and tables.
      - {linters: [lll], source: '["`]|://|^//\t'}
      # A test loses nothing if closing a connection fails. Closing a file or a database must succeed.
      - linters: [errcheck]
        path: _test\.go$
        text: '\((io\.(Read)?Closer|\*?net\.\w+|\*google\.golang\.org/grpc\.ClientConn|\*cartwheel/store/client\.\w+)\)\.Close`'
      # An alias is documented where its type is defined.
      - {linters: [revive], path: ^gotest\.go$, text: comment on exported type}
      - {linters: [revive], path: /doc\.go$}
      - {linters: [forbidigo, gochecknoinits], path: _test\.go$}
      - {linters: [forbidigo], text: '`time\.', path: ^(harness|internal|nemesis|workloads|store/clock|store/cmd)/}
      - {linters: [forbidigo], text: '`os\.', path: ^((harness|store)/cmd|workloads/spec/tell)/}
      - {linters: [forbidigo], text: '`os\.Exit', path: ^(harness/(dev/packaging/archive|lab/bench/client)|workloads/spec/prepare)/}
      # This package finds its engine as the docker command does.
      - {linters: [forbidigo], text: '`os\.Getenv', path: ^harness/cluster/docker/}
      # These packages divide the CPUs among processes.
      - {linters: [forbidigo], text: '`runtime\.NumCPU', path: ^(harness/lab/bench|store/machine)/}

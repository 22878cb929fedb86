# Runs one part of .ci/run, for the other workflows.
name: part

on:
  workflow_call:
    inputs:
      part:
        type: string
        required: true
      minutes:
        type: number
        default: 59
      # It is well below the job's limit, so that a test that hangs prints its goroutines.
      test-timeout:
        type: string
        default: 30m

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.minutes }}
    # The tests use Debian's packages, and create mounts and network namespaces.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build the last release from its commit
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - id: go
        uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
          cache: false
      # Each part builds other packages. drystone-tests has the binary of the last release.
      - uses: actions/cache@v4
        with:
          key: ${{ inputs.part }}/${{ steps.go.outputs.go-version }}/${{ hashFiles('**/go.sum') }}
          restore-keys: ${{ inputs.part }}/
          path: |
            ~/.cache/go-build
            ~/.cache/drystone-tests
            ~/go/pkg/mod
      # The cache above is saved only when its key changes. The fuzz corpus must grow each night,
      # so each run restores the latest corpus, and saves it under a new key.
      - if: inputs.part == 'fuzz'
        uses: actions/cache@v4
        with:
          key: corpus/${{ github.run_id }}/${{ github.run_attempt }}
          restore-keys: corpus/
          path: ~/.cache/go-build/fuzz
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run "$PART"
        env:
          PART: ${{ inputs.part }}
          TEST_TIMEOUT: ${{ inputs.test-timeout }}
          # The property tests get the same inputs for a tag as in a run by hand. 0 draws new ones.
          RAPID_SEED: ${{ (github.ref_type == 'tag' || github.event_name == 'workflow_dispatch') && '1' || '0' }}

name: weekly

on:
  schedule:
    - cron: "17 4 * * 0"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        part: [mutants, stress, explore, all-races, fixed-seeds, fixed-etcd-seeds, reach, tears, reproducible]
    uses: ./.github/workflows/part.yml
    with:
      part: ${{ matrix.part }}
      minutes: 300
      test-timeout: 120m

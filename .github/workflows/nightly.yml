name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        part: [full-lint, full-unit, full-e2e, full-framework, full-commands, full-clients, full-browser, full-race, hosts, network, uniques, portable, newest-go]
    uses: ./.github/workflows/part.yml
    with:
      part: ${{ matrix.part }}

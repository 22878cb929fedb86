name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        part: [e2e, lint, clients, simulator, unit, framework, browser, commands, handover, race]
    uses: ./.github/workflows/part.yml
    with:
      part: ${{ matrix.part }}

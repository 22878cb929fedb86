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
        part: [e2e, lint, simulator, clients, framework, commands, unit, race, browser]
    uses: ./.github/workflows/part.yml
    with:
      part: ${{ matrix.part }}

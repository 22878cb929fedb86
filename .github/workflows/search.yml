# These parts draw new random inputs each night, so no release waits for them.
name: search

on:
  schedule:
    - cron: "32 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        part: [seeds, etcd-seeds, client-seeds, fuzz]
    uses: ./.github/workflows/part.yml
    with:
      part: ${{ matrix.part }}

name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  # This job fails at once if the tag does not match the release notes.
  notes:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - run: .ci/release-notes "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
  ci:
    needs: notes
    uses: ./.github/workflows/ci.yml
  nightly:
    needs: notes
    uses: ./.github/workflows/nightly.yml
  weekly:
    needs: notes
    uses: ./.github/workflows/weekly.yml
  release:
    needs: [ci, nightly, weekly]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.x
          check-latest: true
          cache: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      - name: Install the tools that build the wheel and the gem
        run: sudo bash .ci/install-packages python3-setuptools python3-wheel ruby
      - run: make dist VERSION="${GITHUB_REF_NAME#v}"
      - name: Publish the files, with the first section of the release notes
        env:
          GH_TOKEN: ${{ github.token }}
          PRERELEASE: ${{ contains(github.ref_name, '-') }}
        run: |
          .ci/release-notes "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            >"$RUNNER_TEMP/notes.md"
          gh release create "$GITHUB_REF_NAME" dist/* --verify-tag \
            --prerelease="$PRERELEASE" --notes-file "$RUNNER_TEMP/notes.md"

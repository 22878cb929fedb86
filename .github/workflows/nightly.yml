name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  nightly:
    uses: ./.github/workflows/part.yml
    with:
      part: nightly
      minutes: 300

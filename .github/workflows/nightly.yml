name: nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # Each run has its own seed.
  faults:
    uses: ./.github/workflows/debian.yml
    with:
      command: >-
        .ci/install && npm ci &&
        SEED=${{ github.run_number }}000 npm run check -- sim long-seeds long-model long-jepsen long-upgrade

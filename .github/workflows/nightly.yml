name: nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # All that CI leaves out, except the long steps.
  rest:
    uses: ./.github/workflows/debian.yml
    with:
      command: >-
        .ci/install --all && npm ci &&
        npm run check -- checks mutations reference interop connectors operations e2e console worker sql upgrade stores proxies

  # Each run has its own seed.
  faults:
    uses: ./.github/workflows/debian.yml
    with:
      command: >-
        .ci/install && npm ci &&
        SEED=${{ github.run_number }}000 npm run check -- sim long-seeds long-model long-jepsen long-upgrade

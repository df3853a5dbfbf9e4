name: configurations
on:
  pull_request:
    paths: ["nacos/**"]
  push:
    branches: [main]
    paths: ["nacos/**"]
  workflow_dispatch: # after a stop: undo the changes on the server that its log has named
    inputs:
      accept_drift:
        description: The code in the log of the stopped apply
        required: true
permissions:
  contents: read
env:
  NACOS_CORE: ${{ vars.NACOS_CORE }} # URL of the package
  NACOS_CORE_SERVER: ${{ vars.NACOS_SERVER }}
jobs:
  plan:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: pip install "nacos-core[schema] @ $NACOS_CORE"
      - name: Show the changes
        shell: bash
        run: nacos-core config plan nacos --prune 2>&1 | sed 's/^/    /' | tee -a "$GITHUB_STEP_SUMMARY"
        env:
          NACOS_CORE_USERNAME: plan # may only read
          NACOS_CORE_PASSWORD: ${{ secrets.NACOS_PLAN_PASSWORD }}
  apply:
    if: github.event_name != 'pull_request' && github.ref == 'refs/heads/main'
    runs-on: ubuntu-latest
    environment: production
    concurrency: nacos
    steps:
      - uses: actions/checkout@v4
        with:
          ref: main # not the commit of this run: an old run that is repeated would revert the later ones
      - run: pip install "nacos-core[schema] @ $NACOS_CORE"
      - name: Make the changes
        run: nacos-core config apply nacos --prune --yes --message "commit $(git rev-parse HEAD)" --stop-on-drift --accept-drift "$CODE"
        env:
          CODE: ${{ inputs.accept_drift }}
          NACOS_CORE_USERNAME: apply # may read, write, and use named secrets (u)
          NACOS_CORE_PASSWORD: ${{ secrets.NACOS_APPLY_PASSWORD }}

name: test
on: push
jobs:
  test:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.15"
      - name: Install the Nacos server
        run: pip install "$NACOS_CORE"
        env:
          NACOS_CORE: ${{ vars.NACOS_CORE }} # path or URL of the package
      - name: Start the Nacos server
        run: |
          nacos-core dev --port 0 --seed nacos --address-file nacos-address &
          timeout 60 sh -c 'until [ -f nacos-address ]; do sleep 0.1; done'
          echo "NACOS_ADDRESS=$(cat nacos-address)" >> "$GITHUB_ENV"
      - name: Run the tests
        run: nacos-core config get orders.json --server "http://$NACOS_ADDRESS" # instead of this, your tests
      - name: Show the requests of the tests
        if: failure()
        run: curl -sS "http://$NACOS_ADDRESS/dev/requests"

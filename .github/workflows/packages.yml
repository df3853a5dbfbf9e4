# Builds and checks the packages and the container image, and attaches them to the run. It publishes nothing.
name: packages
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  sdist:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - run: make pure-wheel # the source distribution, and the wheel for any platform
      - uses: actions/upload-artifact@v4
        with: { name: sdist, path: dist, if-no-files-found: error }

  # From the source distribution, which contains the built console. Each job also checks the wheel for any platform.
  wheel:
    needs: sdist
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, target: x86_64-unknown-linux-gnu, manylinux: "2014" }
          - { runner: ubuntu-24.04-arm, target: aarch64-unknown-linux-gnu, manylinux: "2014" }
          - { runner: ubuntu-24.04, target: x86_64-unknown-linux-musl, manylinux: musllinux_1_2 }
          - { runner: ubuntu-24.04-arm, target: aarch64-unknown-linux-musl, manylinux: musllinux_1_2 }
          - { runner: macos-15, target: aarch64-apple-darwin }
          - { runner: macos-15-intel, target: x86_64-apple-darwin }
    name: wheel ${{ matrix.target }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/download-artifact@v5
        with: { name: sdist, path: dist }
      - run: tar -xzf dist/*.tar.gz --strip-components=1
      - uses: actions/setup-python@v6
        with:
          python-version: |
            3.11
            3.15
      - uses: PyO3/maturin-action@v1
        with:
          maturin-version: v1.16.0
          target: ${{ matrix.target }}
          manylinux: ${{ matrix.manylinux }}
          args: --release --locked --out dist
      - name: Check the wheels
        if: ${{ !endsWith(matrix.target, 'musl') }}
        run: python build_backend/check_wheel.py dist/*.whl --python 3.11 3.15
      - name: Check the wheels on Alpine
        if: endsWith(matrix.target, 'musl')
        run: |
          for version in 3.11 3.15; do
            docker run --rm --volume "$PWD:/source:ro" --workdir /source "python:$version-alpine" \
              python build_backend/check_wheel.py dist/*.whl --python "$version"
          done
      - uses: actions/upload-artifact@v4
        with: { name: "wheel-${{ matrix.target }}", path: dist/*-abi3-*.whl, if-no-files-found: error }

  image:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - run: docker build --tag nacos-core --file deploy/container/Dockerfile .
      - name: Check the image
        run: |
          docker run --detach --name node --network none --env MODE=standalone \
            --env NACOS_CORE_AUTH=off --env NACOS_CORE_INSECURE=on nacos-core
          trap 'docker logs node' EXIT
          timeout 60 sh -c 'until docker exec node python3 -m nacos_core.container.health; do sleep 1; done'
          docker exec node nacos-core config set greeting hello
          test "$(docker exec node nacos-core config get greeting)" = hello
      - run: docker save nacos-core | gzip >nacos-core.tar.gz
      - uses: actions/upload-artifact@v4
        with: { name: "image-${{ runner.arch }}", path: nacos-core.tar.gz, if-no-files-found: error }

  # The wheel for any platform on Windows, against a node of the Linux wheel in WSL.
  windows:
    needs: wheel
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.15"]
    runs-on: windows-2025
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v5
        with: { name: sdist, path: dist }
      - uses: actions/download-artifact@v5
        with: { name: wheel-x86_64-unknown-linux-gnu, path: dist }
      - uses: actions/setup-python@v6
        with: { python-version: "${{ matrix.python }}" }
      - uses: Vampire/setup-wsl@v6
        with: { distribution: Ubuntu-24.04, additional-packages: python3-venv }
      - name: Install the node
        shell: wsl-bash {0}
        run: python3 -m venv /opt/node && /opt/node/bin/pip install dist/*-abi3-*.whl
      - run: python -m pip install dist/*-py3-none-any.whl --requirement tests/windows/requirements.txt
      - name: Test the client and the commands
        env:
          MSYS_NO_PATHCONV: "1" # the paths are those of Linux
          NACOS_TEST_WINDOWS_NODE: 127.0.0.1:8848
        run: |
          wsl --exec env NACOS_CORE_ADMIN_PASSWORD=only-for-tests \
            /opt/node/bin/nacos-core --auth on --data /opt/node/data >node.log 2>&1 &
          trap 'wsl --shutdown; cat node.log' EXIT
          curl --silent --show-error --retry 60 --retry-delay 1 --retry-all-errors --fail \
            "http://$NACOS_TEST_WINDOWS_NODE/nacos/v1/console/health/readiness"
          python -m pytest -c tests/windows/windows.ini tests/windows

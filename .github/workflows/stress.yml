name: Stress

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: golang:1.27-bookworm
      # As in ci.yml. These tests also create namespaces and mount file systems.
      options: --init --shm-size=1g --privileged
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The test of an upgrade builds the last release from its commit.
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version-file: .nvmrc
          package-manager-cache: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - name: Let Debian's Maven fetch the current one
        env:
          MAVEN: 3.10.3
        run: |
          apt-get update && apt-get install -y --no-install-recommends maven
          cd /opt
          mvn --batch-mode --quiet org.apache.maven.plugins:maven-dependency-plugin:2.8:copy \
            "-Dartifact=org.apache.maven:apache-maven:$MAVEN:tar.gz:bin" -DoutputDirectory=.
          tar -xzf "apache-maven-$MAVEN-bin.tar.gz"
          echo "/opt/apache-maven-$MAVEN/bin" >> "$GITHUB_PATH"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          environment-name: python
          create-args: python=3.15
      - name: Put that Python first on the path
        run: echo "$MAMBA_ROOT_PREFIX/envs/python/bin" >> "$GITHUB_PATH"
      - name: Let Git read a checkout that another user owns
        run: git config --global --add safe.directory '*'
      - run: npm run setup:interop
      - run: npm run test:stress -- --test-shard=${{ matrix.shard }}/${{ strategy.job-total }}

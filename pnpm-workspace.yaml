packages:
  - packages/*
  - apps/*
  - openapi
  - test
allowBuilds:
  lmdb: true
  msgpackr-extract: false
  "@bufbuild/buf": false
  protobufjs: false
onlyBuiltDependencies:
  - lmdb
overrides:
  # Its install script reports each installation to a third party. The viewer itself does not use it.
  swagger-ui-dist>@scarf/scarf: "-"

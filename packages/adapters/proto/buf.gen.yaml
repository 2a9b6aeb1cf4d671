version: v2
clean: true
plugins:
  - local: protoc-gen-es
    out: ../src/xds/gen
    opt:
      # Node's type stripping runs no enums: JavaScript and its types instead of TypeScript.
      - target=js+dts
      - import_extension=js

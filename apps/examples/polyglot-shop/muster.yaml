# yaml-language-server: $schema=node_modules/musterd/muster.schema.json
services:
  storefront:
    command: .venv/bin/uvicorn storefront:app --port ${PORT} --no-access-log
    proxy: true
  orders:
    command: ./orders
    directory: orders
    version: 1.0.0
    environment:
      CATALOG_URL: ${catalog.url}
      PAYMENTS_ADDR: ${payments.address}
  payments:
    command: java -cp 'target/classes:target/dependency/*' Payments
    directory: payments
    scheme: grpc
  catalog:
    command: node catalog.js
    register: self
    replicas: 2

services:
  api:
    command: node api.js
    port: ${PORT:-3000}
  orders:
    command: node orders.js
    register: self
  payments:
    command: node payments.js

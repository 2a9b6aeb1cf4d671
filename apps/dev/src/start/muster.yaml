# The samples of `npm start`. One version fails on purpose, so that the console has something to show.
x-sample: &sample { register: self, zone: a, version: 1.0.0, ttl: 5s }

services:
  orders-1:
    <<: *sample
    command: '"$NODE" sample-service.ts orders --peer payments'
    name: orders
    id: orders-1
  orders-2:
    <<: *sample
    command: '"$NODE" sample-service.ts orders --peer payments --fail-every 3'
    name: orders
    id: orders-2
    zone: b
    version: 1.1.0
  payments:
    <<: *sample
    command: '"$NODE" sample-service.ts payments --peer orders --pause 200'
    id: payments-1
    # A caller prefers its own zone, and this one is to call both versions of orders.
    zone: c
  orders-alice:
    <<: *sample
    command: '"$NODE" sample-service.ts orders'
    name: orders
    id: orders-alice
    lane: alice
    version: 1.2.0

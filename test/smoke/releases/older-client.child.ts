/** Registers `legacy`, which answers with what `orders` answers. It runs on the older schema. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect } from '@muster/sdk';

const muster = connect();
const server = createServer(async (_, response) =>
  response.end(await (await muster.fetch('http://orders.muster/')).text()),
);
await once(server.listen(0, '127.0.0.1'), 'listening');
const legacy = { name: 'legacy', url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
await assert.rejects(muster.services.register({ ...legacy, loadProbes: true }), /loadProbes/);
await muster.services.register(legacy);
console.log('registered');

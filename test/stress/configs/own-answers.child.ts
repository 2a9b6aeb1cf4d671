/** An instance of `shop` that fails every call while its `pageSize` is negative: `own-answers.child.ts FRAMEWORK`. It prints its port, and each size. */
import type { AddressInfo } from 'node:net';
import { connect } from '@muster/sdk';
import { z } from 'zod';
import { type Framework, serveOrders } from '../../support/framework-server.ts';

const muster = connect();
const config = await muster.config('shop', z.object({ pageSize: z.number() }));

const server = await serveOrders(process.argv[2] as Framework, (id) => {
  const items = new Array(config.value.pageSize);
  return { id, items: items.length };
});
await muster.services.register({ name: 'shop', server });

config.on('change', ({ value }) => console.log(`has ${value.pageSize}\nat ${Date.now()}`));
console.log(`port ${(server.address() as AddressInfo).port}\nhas ${config.value.pageSize}`);

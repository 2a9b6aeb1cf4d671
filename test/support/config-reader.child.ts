/** An instance that follows a configuration with a schema, and prints each `pageSize` that it takes. A negative one fails all calls. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from '@muster/sdk';
import { z } from 'zod';

const [endpoints = '', name = '', id = '', configName = ''] = process.argv.slice(2);
const muster = connect({ endpoints: endpoints.split(',') });
const schema = z.object({ pageSize: z.number(), newCheckout: z.boolean().default(false) });
const config = await muster.config(configName, schema);

const server = createServer((_, response) => response.writeHead(config.value.pageSize < 0 ? 500 : 200).end());
await once(server.listen(0, '127.0.0.1'), 'listening');
await muster.services.register({ name, id, server, ttl: '5m' });

config.on('change', ({ value }) => console.log(`has ${value.pageSize}`));
console.log(`has ${config.value.pageSize}`);

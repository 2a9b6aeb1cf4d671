/** An instance of `catalog`, with a version and a least latency in milliseconds. It prints a line when it has registered. */
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@muster/sdk';

const [id = '', host = '', version = '', latencyMs] = process.argv.slice(2);
const server = createServer(async (_, response) => {
  await sleep(Number(latencyMs) + Math.random() * 40);
  response.end(id);
}).listen(0, host);
await connect().services.register({ name: 'catalog', id, version, server });
console.log('registered');

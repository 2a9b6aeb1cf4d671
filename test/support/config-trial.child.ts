/**
 * An instance whose `pageSize` can do harm: `config-trial.child.ts SERVICE ID CONFIG [VERSION]`. It prints each size that it takes.
 * A service whose name begins with `robust` ignores the size. With `REPORT_TRAFFIC=false` it counts no answers.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from '@muster/sdk';
import { z } from 'zod';
import { PAGE_SIZES } from './config-trials.ts';

const [name = '', id = '', configName = '', version] = process.argv.slice(2);
const muster = connect({ reportTraffic: process.env.REPORT_TRAFFIC !== 'false' });
const config = await muster.config(configName, z.object({ pageSize: z.number() }));
const has = (size: number) => config.value.pageSize === size && !name.startsWith('robust');

const server = createServer((_, response) => response.writeHead(has(PAGE_SIZES.fails) ? 500 : 200).end('{}'));
await once(server.listen(0, '127.0.0.1'), 'listening');
const health = () => (has(PAGE_SIZES.sickens) ? 'critical' : 'passing');
await muster.services.register({
  name,
  id,
  server,
  health,
  healthInterval: '1s',
  ...(version && { version }),
});

config.on('change', ({ value }) => {
  console.log(`has ${value.pageSize}`);
  if (has(PAGE_SIZES.crashes)) setTimeout(() => process.exit(1), 100);
});
console.log(`has ${config.value.pageSize}`);

// A worker's only sign of life is its calls.
if (name.startsWith('worker'))
  setInterval(async () => {
    const path = has(PAGE_SIZES.misdials) ? 'http://nobody.muster/' : 'http://orders.muster/';
    await muster
      .fetch(path, { signal: AbortSignal.timeout(200) })
      .then((response) => response.text(), String);
  }, 50);

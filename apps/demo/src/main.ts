/** `npm start`: three members, the services that register with them, and what to try. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { SAME_SIGNAL_MS } from '@muster/base';
import { Listr } from 'listr2';
import { clientUrl, Demo } from './demo.ts';
import { type DemoConfig, readConfig, USAGE } from './options.ts';
import { takenPorts } from './ports.ts';

const ROOT = join(import.meta.dirname, '../../..');

/** When the first request to stop came. */
let stopping: number | undefined;

const config = readConfig(process.argv.slice(2), process.env, ROOT);
if (config === undefined) {
  console.log(USAGE);
} else if (typeof config === 'string') {
  console.error(`${config}\n\n${USAGE}`);
  process.exitCode = 2;
} else {
  await run(await withFreeAdapters(config));
}

/** The members do not need the adapters, so one whose port is taken, perhaps by Consul, is left off. */
async function withFreeAdapters(config: DemoConfig): Promise<DemoConfig> {
  const adapters = [];
  for (const adapter of config.adapters) {
    const [taken] = await takenPorts(
      adapter.port === undefined ? [] : [adapter.port],
      adapter.name === 'DNS',
    );
    if (taken === undefined) adapters.push(adapter);
    else console.log(`• ${adapter.name} stays off, because ${taken}. Choose another with --${adapter.flag}.`);
  }
  return { ...config, adapters };
}

async function run(config: DemoConfig): Promise<void> {
  const taken = await takenPorts(config.members.flatMap((member) => [member.clientPort, member.peerPort]));
  if (taken.length > 0) {
    console.error(`Cannot start: ${taken.join(', ')}.`);
    console.error(
      'Stop what uses it (is Muster or etcd running already?), or choose others: npm start -- --base-port 12379',
    );
    process.exitCode = 1;
    return;
  }
  const again = existsSync(join(config.dataDir, 'm1'));
  const demo = new Demo({ config, root: ROOT, say: (line) => console.log(`• ${line}`) });
  stopOnSignals(demo);
  try {
    await tasks(demo, config, again).run();
  } catch {
    // The list has shown what failed.
    if (stopping) return;
    await demo.stop();
    process.exit(1);
  }
  if (!stopping) console.log(await banner(demo, config));
}

function tasks(demo: Demo, config: DemoConfig, again: boolean): Listr {
  const names = config.members.map((member) => member.name).join(', ');
  return new Listr([
    {
      title: `Members ${names}${again ? ', with their existing data' : ''}`,
      task: async (_context, task) => {
        let ready = 0;
        await demo.startMembers((name) => {
          task.output = `${name} is ready (${++ready} of ${config.members.length})`;
        });
      },
    },
    {
      title: 'Sample services orders (two instances) and payments (one)',
      skip: () => config.bare,
      task: async (_context, task) => {
        await demo.startServices((id) => {
          task.output = `${id} is registered`;
        });
      },
    },
  ]);
}

function stopOnSignals(demo: Demo): void {
  const onSignal = async () => {
    const now = Date.now();
    if (stopping !== undefined) {
      if (now - stopping < SAME_SIGNAL_MS) return;
      console.log('• ending everything at once');
      demo.kill();
      process.exit(130);
    }
    stopping = now;
    console.log('');
    await demo.stop();
    console.log('• everything has stopped; the data stays where it is');
    process.exit(0);
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => void onSignal());
}

async function banner(demo: Demo, config: DemoConfig): Promise<string> {
  const [first, second] = config.members;
  const host = first ? clientUrl(first).replace('http://', '') : '';
  const other = second ? clientUrl(second).replace('http://', '') : '';
  const leader = await demo.leader();
  const adapters = config.adapters.map(({ name, value }) => `  ${name.padEnd(12)}${value}\n`).join('');
  const dns = config.adapters.find(({ name }) => name === 'DNS');
  const [, dnsHost, dnsPort] = /^\[?([^,\]]+)\]?:(\d+)/.exec(dns?.value ?? '') ?? [];
  const dig = dnsPort ? `  dig @${dnsHost} -p ${dnsPort} +short orders.muster SRV\n` : '';
  return `
Muster is up: ${config.members.length} members${leader ? `, ${leader} leads` : ''}.

  Console     http://${host}/ui/
${adapters}  Data, logs  ${config.dataDir}

Things to try in another terminal:

  curl ${host}/v1/services
  curl '${host}/v1/services/orders/instances'
${dig}  curl -X PUT ${host}/v1/kv/hello -d world
  curl ${other}/v1/kv/hello
  curl -N '${host}/v1/watch?prefix=hello'
  curl ${host}/v3/kv/range -d '{"key":"aGVsbG8="}'

Ctrl-C stops everything in order.`;
}

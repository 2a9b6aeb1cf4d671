/** `npm start`: runs `musterd --members 3` with all adapters, and sample services that register with it. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { freePort } from '@muster/musterd/ports';
import { onStop } from '@muster/musterd/stop-signals';
import { runningFor } from '@muster/sdk/project';

const MUSTERD = fileURLToPath(import.meta.resolve('@muster/musterd/main'));
const SAMPLE = fileURLToPath(new URL('./sample-service.ts', import.meta.url));
/** The folder that gets `.muster/`. */
const PROJECT = process.env.MUSTER_PROJECT_DIR ?? process.cwd();

const USAGE = `npm start -- [--bare] [FLAGS]

Runs musterd --members 3 --port 2379, with the proxy on port 7878, DNS on 8600, Consul's API on 8500 and xDS on 8502,
and sample services, which --bare leaves out. FLAGS go to musterd,
for instance --port 12379, --ephemeral or --listen-dns=.
The data stays in .muster/, in the clone or in the folder that MUSTER_PROJECT_DIR names.`;

const ADAPTERS = [
  { name: 'DNS', flag: 'listen-dns', scheme: '', port: 8600 },
  { name: 'Consul API', flag: 'listen-consul-urls', scheme: 'http://', port: 8500 },
  { name: 'xDS', flag: 'listen-xds-urls', scheme: 'http://', port: 8502 },
];

/** `peer` is the service that an instance calls. One version fails on purpose, so that the console has something to show. */
const SAMPLES = [
  { name: 'orders', id: 'orders-1', peer: 'payments', zone: 'a', version: '1.0.0' },
  { name: 'orders', id: 'orders-2', peer: 'payments', zone: 'b', version: '1.1.0', 'fail-every': '3' },
  { name: 'payments', id: 'payments-1', peer: 'orders', zone: 'a', version: '1.0.0', pause: '200' },
  { name: 'orders', id: 'orders-alice', lane: 'alice', zone: 'a', version: '1.2.0' },
];

const args = process.argv.slice(2);
const options = Object.fromEntries(ADAPTERS.map(({ flag }) => [flag, { type: 'string' as const }]));
const { values: flags } = parseArgs({ args, options, strict: false });
if (flags.help || flags.h) {
  console.log(USAGE);
  process.exit(0);
}

const adapters = await Promise.all(ADAPTERS.map(planAdapter));
const samples = new Set<ChildProcess>();
let isStopping = false;

// The README names the port, so a start on another one would only confuse.
const musterdArgs = [
  MUSTERD,
  '--members=3',
  '--port=2379',
  ...adapters.map(({ flag, address }) => `--${flag}=${address}`),
  ...args.filter((arg) => arg !== '--bare'),
];
const musterd = startNode(musterdArgs, 'ignore', (line) => {
  console.log(line);
  if (line.startsWith('The console:') && !isStopping) void startSamples();
});
onStop(stop, () => {
  killSamples();
  musterd.kill('SIGTERM');
});
musterd.once('close', (code) => {
  killSamples();
  if (code !== 0) console.error('For other ports and options, see: npm start -- --help');
  else if (isStopping) console.log('Everything has stopped.');
  process.exit(code ?? 1);
});

/** The members do not need an adapter, so one whose usual port is taken, perhaps by Consul, is left off. */
async function planAdapter({ name, flag, scheme, port }: (typeof ADAPTERS)[number]) {
  const address = String(flags[flag] ?? ((await freePort(port)) ? `${scheme}127.0.0.1:${port}` : ''));
  const off = flag in flags ? 'off' : `off, because port ${port} is in use. Choose another with --${flag}.`;
  return { flag, address, line: `${`${name}:`.padEnd(16)}${address || off}` };
}

/** The child gets its own process group, so that Ctrl-C reaches only this process, which stops the children in order. */
function startNode(
  argv: readonly string[],
  channel: 'ipc' | 'ignore',
  onLine: (line: string) => void,
): ChildProcess {
  const child = spawn(process.execPath, argv, {
    cwd: PROJECT,
    stdio: ['ignore', 'pipe', 'inherit', channel],
    detached: true,
  });
  createInterface({ input: child.stdout! }).on('line', onLine);
  return child;
}

async function startSamples(): Promise<void> {
  const { urls = [], proxyPort } = runningFor(PROJECT) ?? {};
  if (!flags.bare)
    await Promise.all(SAMPLES.map((sample) => startSample({ ...sample, muster: urls.join() })));
  if (isStopping) return;
  const [, dnsHost, dnsPort] = /^\[?([^,\]]+)\]?:(\d+)/.exec(adapters[0]?.address ?? '') ?? [];
  console.log(`
${adapters.map(({ line }) => line).join('\n')}

Things to try in another terminal:
  curl ${urls[0]}/v1/services/orders/instances
  curl -N '${urls[1]}/v1/watch?prefix=hello'
${proxyPort ? `  curl http://orders.localhost:${proxyPort}/\n` : ''}${dnsPort ? `  dig @${dnsHost} -p ${dnsPort} +short orders.muster SRV\n` : ''}
${flags.bare ? '' : describeSamples(urls[0], proxyPort)}Muster is up${flags.bare ? '' : ', with the sample services orders and payments'}. Ctrl-C stops everything in order.`);
}

function describeSamples(url: string | undefined, proxyPort: number | undefined): string {
  const lane = `Reach the copy of orders in the lane alice, which no other request does:
  curl http://orders.alice.localhost:${proxyPort}/
`;
  return `The samples call each other. Version 1.1.0 of orders fails now and then on purpose: find it in the console.
Try it as a canary, from this folder, and see it rolled back:
  npm run -s ctl -- --endpoints ${url} rollout start orders 1.1.0 --steps 25,50 --wait
${proxyPort ? lane : ''}
`;
}

/** Resolves when the instance serves, or has ended. Its log is not shown, but a crash is. */
function startSample(sample: (typeof SAMPLES)[number] & { readonly muster: string }): Promise<void> {
  const argv = [SAMPLE, ...Object.entries(sample).flatMap(([flag, value]) => [`--${flag}`, value])];
  return new Promise((resolve) => {
    const child = startNode(argv, 'ipc', (line) => {
      if (line.includes('"msg":"serving"')) resolve();
    });
    samples.add(child);
    child.once('exit', (code, signal) => {
      samples.delete(child);
      resolve();
      if (isStopping) return;
      const how = signal ?? `exit status ${code}`;
      console.log(
        `${sample.id} is gone (${how}). To start it again:\n  ${process.execPath} ${argv.join(' ')}`,
      );
    });
  });
}

/** The samples stop first, because they need the members to deregister. */
async function stop(): Promise<void> {
  isStopping = true;
  console.log('\nStopping the samples, and then the members.');
  for (const sample of samples) sample.kill('SIGTERM');
  await Promise.all([...samples].map((sample) => once(sample, 'exit')));
  musterd.kill('SIGTERM');
}

function killSamples(): void {
  for (const sample of samples) sample.kill('SIGKILL');
}

/** `npm start`: runs `musterd up --members 3` with all adapters, for the sample services of `muster.yaml` in this folder. */
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { freePort } from '@muster/musterd/ports';
import { serve } from '@muster/musterd/serve';
import { up } from '@muster/musterd/up';
import { runningFor } from '@muster/sdk/project';

const SAMPLES = fileURLToPath(new URL('./muster.yaml', import.meta.url));

const USAGE = `npm start -- [--bare] [FLAGS]

Runs musterd up --members 3 --port 2379, with the proxy on port 7878, DNS on 8600, Consul's API on 8500 and xDS on 8502,
and sample services, which --bare leaves out. FLAGS go to musterd,
for instance --port 12379, --ephemeral or --listen-dns=.
The data stays in .muster/, in the clone or in the folder that MUSTER_PROJECT_DIR names.`;

const ADAPTERS = [
  { name: 'DNS', flag: 'listen-dns', scheme: '', port: 8600 },
  { name: 'Consul API', flag: 'listen-consul-urls', scheme: 'http://', port: 8500 },
  { name: 'xDS', flag: 'listen-xds-urls', scheme: 'http://', port: 8502 },
];

const args = process.argv.slice(2);
const options = Object.fromEntries(ADAPTERS.map(({ flag }) => [flag, { type: 'string' as const }]));
const { values: flags } = parseArgs({ args, options, strict: false });
if (flags.help || flags.h) {
  console.log(USAGE);
  process.exit(0);
}

process.chdir(process.env.MUSTER_PROJECT_DIR || '.');
// The members warn of every variable with their prefix that they do not know.
delete process.env.MUSTER_PROJECT_DIR;
process.env.NODE = process.execPath;
// The samples must not join a registry that the terminal names for other programs.
delete process.env.MUSTER_ENDPOINTS;
const adapters = await Promise.all(ADAPTERS.map(planAdapter));
// The README names the port, so a start on another one would only confuse.
const registryFlags = [
  '--members=3',
  '--port=2379',
  ...adapters.map(({ flag, address }) => `--${flag}=${address}`),
  ...args.filter((arg) => arg !== '--bare'),
];
try {
  if (flags.bare) await serve(registryFlags, () => console.log(formatHints()));
  else await up({ file: SAMPLES, registryFlags, formatHints });
} catch (error) {
  console.error(`${(error as Error).message}\nFor other ports and options, see: npm start -- --help`);
  process.exit(1);
}

/** The members do not need an adapter, so one whose usual port is taken, perhaps by Consul, is left off. */
async function planAdapter({ name, flag, scheme, port }: (typeof ADAPTERS)[number]) {
  const address = String(flags[flag] ?? ((await freePort(port)) ? `${scheme}127.0.0.1:${port}` : ''));
  const off = flag in flags ? 'off' : `off, because port ${port} is in use. Choose another with --${flag}.`;
  return { flag, address, line: `${`${name}:`.padEnd(16)}${address || off}` };
}

function formatHints(): string {
  const { urls = [], proxyPort } = runningFor() ?? {};
  const [, dnsHost, dnsPort] = /^\[?([^,\]]+)\]?:(\d+)/.exec(adapters[0]?.address ?? '') ?? [];
  return `
${adapters.map(({ line }) => line).join('\n')}

Things to try in another terminal:
  curl ${urls[0]}/v1/services/orders/instances
  curl -N '${urls[1]}/v1/watch?prefix=hello'
${proxyPort ? `  curl http://orders.localhost:${proxyPort}/\n` : ''}${dnsPort ? `  dig @${dnsHost} -p ${dnsPort} +short orders.muster SRV\n` : ''}
${flags.bare ? '' : describeSamples(urls[0], proxyPort)}Muster is up${flags.bare ? '' : ', with the sample services orders and payments'}. Ctrl-C stops everything in order.`;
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

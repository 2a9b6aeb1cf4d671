/** Reads the flags and variables of `musterd run`. */
import {
  createFieldFlags,
  Failure,
  type Flags,
  groupFlags,
  LANE_FIELD,
  readFieldFlags,
  resolveLane,
} from '@muster/cli/command-line';
import {
  checkValues,
  type Fields,
  formatVariable,
  INSTANCE_FIELDS,
  type InstancePut,
  NAME_FIELDS,
  parseRegistration,
  parseUrlPort,
  REGISTRATION_FIELDS,
  readVariables,
} from '@muster/contract';
import { endpoints } from '../client/project.ts';
import { REGISTRY_FLAGS } from '../client/registry-client.ts';
import type { Invocation } from '../process/command.ts';
import { PROXY_FIELDS, parseUpstreams } from '../proxy/options.ts';

const SECONDS = {
  type: 'number',
  expected: 'up to 3600 seconds',
  accepts: (seconds: unknown) => Number.isInteger(seconds) && Number(seconds) >= 0 && Number(seconds) <= 3600,
} as const;

const FIELDS = {
  ...REGISTRATION_FIELDS,
  lane: LANE_FIELD,
  listenPort: {
    ...INSTANCE_FIELDS.port,
    flag: 'listen-port',
    help: 'The port on which the program listens. The default is --port, the port in --url, or a free one.',
  },
  health: {
    ...INSTANCE_FIELDS.health,
    help: 'A path such as /healthz that must answer with success, or else the health that the instance reports.',
  },
  scheme: {
    type: 'text',
    expected: 'a scheme such as http, https or grpc',
    accepts: (scheme) =>
      /^[a-z][a-z\d+.-]*$/.test(String(scheme)) && INSTANCE_FIELDS.url.accepts(`${scheme}://a`),
    help: 'What the program speaks, such as https. The default is http.',
  },
  linger: {
    ...SECONDS,
    help: 'Keep serving for this many seconds after callers were told of the shutdown. The default is up to 3.',
  },
  finish: {
    ...SECONDS,
    help: 'Then wait for up to this many seconds until the program has no connections. The default is until 7.5 s after the signal.',
  },
  upstream: {
    ...PROXY_FIELDS.upstream,
    help: 'A service that the program calls. For orders, it gets ORDERS_URL and ORDERS_ADDR. NAME=PORT fixes the port.',
  },
  proxy: {
    ...INSTANCE_FIELDS.permanent,
    help: "Sets the program's proxy variables, so that it can call http://NAME.muster/.",
  },
  cacheFile: PROXY_FIELDS.cacheFile,
} satisfies Fields;
/** These hold for whatever else the program registers or calls. The others describe only the instance of `run`. */
const INHERITED = ['namespace', 'address', 'zone', 'version', 'lane'];
/** A parsed URL no longer shows a port that is the default of its scheme. */
const HAS_PORT = /^[^/]+\/\/[^/?#]*:\d+(?:[/?#]|$)/;

export const RUN_DEFINITION = {
  usage: 'NAME [FLAGS] -- COMMAND ...',
  description: `COMMAND must listen on the port in the variable PORT; '$PORT' in quotes becomes that port in the arguments, too.
It is registered as an instance of service NAME when the port answers, and is healthy while the port is open, unless --check or
--health /PATH asks for more.

At a shutdown, callers that use Muster's SDK are waited for, for 5 s at most, and --linger SECONDS gives others time.
The program gets the signal when its requests in flight have finished.`,
  examples: [
    'musterd run orders -- node server.js',
    "musterd run files --version 2.1.0 --health / -- python3 -m http.server '$PORT'",
    'musterd run shop --port 8080 --upstream orders -- ./shop',
  ],
  flags: groupFlags({ ...createFieldFlags(FIELDS), ...REGISTRY_FLAGS } as Flags, {
    'Usual flags': ['port', 'health', 'version', 'zone', 'namespace'],
    'Calling other services': ['upstream', 'proxy', 'cache-file'],
    'Where callers reach the program': ['address', 'url', 'listen-port', 'scheme'],
    'Which calls it gets': ['tag', 'meta', 'weight', 'warmup', 'lane'],
    'Health and shutdown': ['check', 'ttl', 'linger', 'finish'],
  }),
  /** `npm exec` takes the dashes away. */
  normalize: (argv: readonly string[]) =>
    argv.includes('--') || argv.slice(0, 2).some((word) => word.startsWith('-'))
      ? argv
      : [...argv.slice(0, 1), '--', ...argv.slice(1)],
};

export type RunOptions = ReturnType<typeof parseRunOptions>;
type Values = InstancePut & {
  namespace?: string;
  id?: string;
  listenPort?: number;
  scheme?: string;
  linger?: number;
  finish?: number;
  upstream?: string[];
  proxy?: boolean;
  cacheFile?: string;
};

/** Throws a `FieldError` for a bad value. It leaves in the environment only those variables that the program is to inherit. */
export function parseRunOptions({ args: [name = '', ...command], dashAt, flags }: Invocation) {
  if (dashAt !== 1 || command.length === 0 || command[0]?.startsWith('-'))
    throw new Failure(`expected the name of a service and a command: musterd run ${RUN_DEFINITION.usage}`, 2);
  checkValues(NAME_FIELDS, { name });
  const path = (flags.health as string[] | undefined)?.find((text) => text.startsWith('/'));
  const given = readFieldFlags(FIELDS, path ? { ...flags, health: undefined } : flags);
  if (path) given.check = { ...(given.check as object), http: path };
  const values = { ...readVariables(FIELDS, process.env, given, endpoints()), ...given };
  if (values.lane) values.lane = resolveLane(values.lane as string);
  for (const [name, field] of Object.entries(FIELDS)) {
    if (INHERITED.includes(name) && name in values)
      process.env[formatVariable(name, field)] = String(values[name]);
    else delete process.env[formatVariable(name, field)];
  }
  const {
    namespace: _,
    id,
    listenPort,
    scheme,
    linger,
    finish,
    upstream,
    proxy,
    cacheFile,
    ...fields
  } = values as Values;
  // The check is for the program's own port, which may not be known yet.
  const { ttlSeconds } = parseRegistration({ ...fields, url: 'http://localhost' });
  const { url = '' } = fields;
  const port = listenPort ?? fields.port ?? (HAS_PORT.test(url) ? parseUrlPort(url) : undefined);
  // A URL with another port may be that of a proxy, which ends TLS.
  const spoken = scheme ?? (port && port === parseUrlPort(url) ? new URL(url).protocol.slice(0, -1) : 'http');
  const times = { lingerMs: linger && linger * 1000, finishMs: finish && finish * 1000 };
  const calls = { upstreams: parseUpstreams(upstream), setsProxy: proxy, cacheFile };
  return { name, command, flags, id, fields, ttlSeconds, port, scheme: spoken, ...times, ...calls };
}

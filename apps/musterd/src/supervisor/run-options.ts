/** What describes a program: the flags and variables of `musterd run`, which are also the fields of a service in `muster.yaml`. */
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
  type Field,
  type Fields,
  formatFieldText,
  formatVariable,
  INSTANCE_FIELDS,
  type InstancePut,
  NAME_FIELDS,
  parseRegistration,
  parseSeconds,
  parseUrlPort,
  REGISTRATION_FIELDS,
  readVariables,
} from '@muster/contract';
import { addProxyVariables } from '@muster/proxy/variables';
import { endpoints } from '../client/project.ts';
import { REGISTRY_FLAGS } from '../client/registry-client.ts';
import type { Invocation } from '../process/command.ts';
import { formatUpstreamVariables, PROXY_FIELDS, parseUpstreams, type Upstream } from '../proxy/options.ts';
import { expand } from './references.ts';

const SECONDS = {
  type: 'number',
  expected: 'up to 3600 seconds',
  accepts: (seconds: unknown) => Number.isInteger(seconds) && Number(seconds) >= 0 && Number(seconds) <= 3600,
} as const;

export const RUN_FIELDS = {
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
    help: 'Then wait for up to this many seconds until the program has no connections. The default is 7.5 s, and at Ctrl-C 30 s for a request without a response.',
  },
  stop_grace_period: {
    ...INSTANCE_FIELDS.warmup,
    flag: 'stop-grace-period',
    help: 'Kill the program if it still runs this long after its signal, such as 30s. By default, Ctrl-C ends it within 5 s.',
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
const ENV = {
  type: 'list',
  expected: 'NAME=VALUE',
  accepts: (texts) => (texts as string[]).every((text) => /^[^=]+=/.test(text)),
  help: `Sets a variable. '\${cart.address}' in its value makes cart an upstream, as do .url, .host and .port.`,
} satisfies Field;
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
    `musterd run shop --env 'CART_SERVICE_ADDR=\${cart.address}' -- ./shop`,
  ],
  flags: groupFlags(
    {
      ...createFieldFlags(RUN_FIELDS),
      ...createFieldFlags({ env: ENV }, { hasVariables: false }),
      ...REGISTRY_FLAGS,
    } as Flags,
    {
      'Usual flags': ['port', 'health', 'version', 'zone', 'namespace'],
      'Calling other services': ['upstream', 'env', 'proxy', 'cache-file'],
      'Where callers reach the program': ['address', 'url', 'listen-port', 'scheme'],
      'Which calls it gets': ['tag', 'meta', 'weight', 'warmup', 'lane'],
      'Health and shutdown': ['check', 'ttl', 'linger', 'finish', 'stop-grace-period'],
    },
  ),
  /** `npm exec` takes the dashes away. */
  normalize: (argv: readonly string[]) =>
    argv.includes('--') || argv.slice(0, 2).some((word) => word.startsWith('-'))
      ? argv
      : [...argv.slice(0, 1), '--', ...argv.slice(1)],
};

/** A program as a command line or a file declares it. Its `command` and `environment` still have their placeholders. */
type Declared = {
  readonly name: string;
  /** A text is run by the shell. */
  readonly command: string | readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly directory?: string;
  /** With `self` the program registers itself, and with false it only calls others. */
  readonly register: boolean | 'self';
};

export type RunOptions = ReturnType<typeof resolveOptions>;
type Values = {
  id?: string;
  listenPort?: number;
  scheme?: string;
  linger?: number;
  finish?: number;
  stop_grace_period?: number | string;
  upstream?: string[];
  proxy?: boolean;
  cacheFile?: string;
};

/** Throws a `FieldError` for a bad value. It leaves in the environment only those variables that the program is to inherit. */
export function parseRunOptions({ args: [name = '', ...words], dashAt, flags }: Invocation): RunOptions {
  if (dashAt !== 1 || words.length === 0 || words[0]?.startsWith('-'))
    throw new Failure(`expected the name of a service and a command: musterd run ${RUN_DEFINITION.usage}`, 2);
  const path = (flags.health as string[] | undefined)?.find((text) => text.startsWith('/'));
  const { env = [], ...given } = readFieldFlags(
    { ...RUN_FIELDS, env: ENV },
    path ? { ...flags, health: undefined } : flags,
  );
  // Only `$PORT` is expanded. An argument with spaces is taken to be a script that expands the variable itself.
  const command = words.map((word) =>
    word.replace(/\s/.test(word) ? /\$/g : /\$(?!PORT\b|\{PORT\})/g, '$$$$'),
  );
  const environment = Object.fromEntries((env as string[]).map((text) => text.split(/=(.*)/s)));
  const options = resolveOptions(
    { name, command, environment, register: true },
    { ...given, ...(path && { health: path }) },
    process.env,
  );
  setVariables(options.variables);
  return options;
}

/** Gives this process these variables of `RUN_FIELDS` and no others, because the SDK would add them to each registration. */
export function setVariables(variables: Readonly<Record<string, string | undefined>>): void {
  for (const variable of Object.entries(RUN_FIELDS).map((entry) => formatVariable(...entry))) {
    if (variables[variable] === undefined) delete process.env[variable];
    else process.env[variable] = variables[variable];
  }
}

/** Completes the given fields, which are valid or a path under `health`, from the variables in `env`. Throws a `FieldError` if they do not fit together. */
export function resolveOptions(
  declared: Declared,
  fieldsGiven: Record<string, unknown>,
  env: NodeJS.ProcessEnv,
) {
  checkValues(NAME_FIELDS, { name: declared.name });
  const { health, ...others } = fieldsGiven;
  const isPath = String(health).startsWith('/');
  const given = isPath ? { ...others, check: { ...(others.check as object), http: health } } : fieldsGiven;
  const values: Record<string, unknown> = { ...readVariables(RUN_FIELDS, env, given, endpoints()), ...given };
  if (values.lane) values.lane = resolveLane(values.lane as string);
  const variables: Record<string, string | undefined> = {};
  for (const [name, field] of Object.entries(RUN_FIELDS)) {
    const isPassed =
      name in values &&
      (declared.register === 'self' ? name in REGISTRATION_FIELDS : INHERITED.includes(name));
    variables[formatVariable(name, field)] = isPassed ? formatFieldText(values[name]) : undefined;
  }
  const { id, listenPort, scheme, linger, finish, stop_grace_period: grace, ...calls } = values as Values;
  const fields: InstancePut = Object.fromEntries(
    Object.entries(values).filter(([name]) => name in INSTANCE_FIELDS),
  );
  // The check is for the program's own port, which may not be known yet.
  const { ttlSeconds } = parseRegistration({ ...fields, url: 'http://localhost' });
  const { url = '' } = fields;
  const port = listenPort ?? fields.port ?? (HAS_PORT.test(url) ? parseUrlPort(url) : undefined);
  // A URL with another port may be that of a proxy, which ends TLS.
  const spoken = scheme ?? (port && port === parseUrlPort(url) ? new URL(url).protocol.slice(0, -1) : 'http');
  const graceMs = grace === undefined ? undefined : (parseSeconds(grace) as number) * 1000;
  const times = { lingerMs: linger && linger * 1000, finishMs: finish && finish * 1000, graceMs };
  const listed = parseUpstreams(calls.upstream);
  const upstreams = [...listed];
  const addUpstream = (service: string) => {
    checkValues(NAME_FIELDS, { name: service });
    if (!upstreams.some((known) => known.service === service)) upstreams.push({ service, port: 0 });
    return 0;
  };
  const options = {
    ...declared,
    variables,
    id,
    fields,
    ttlSeconds,
    port,
    scheme: spoken,
    ...times,
    listed,
    upstreams,
    setsProxy: calls.proxy,
    cacheFile: calls.cacheFile,
  };
  planLaunch(options, { id: '', port: 0, findPort: addUpstream, env });
  return options;
}

type Launch = {
  readonly id: string;
  readonly port: number;
  readonly env: NodeJS.ProcessEnv;
  findPort(service: string): number;
};

/** Returns the words and the environment of one instance. `findPort` gives the proxy's port for a service, or for all with `*`. */
export function planLaunch(
  options: Declared & {
    variables: NodeJS.ProcessEnv;
    listed: readonly Upstream[];
    setsProxy: boolean | undefined;
  },
  { id, port, findPort, env: inherited }: Launch,
) {
  let base: NodeJS.ProcessEnv = { ...inherited, ...options.variables, PORT: String(port) };
  if (options.register === 'self') base.MUSTER_ID = id;
  for (const { service } of options.listed)
    Object.assign(base, formatUpstreamVariables(service, findPort(service)));
  if (options.setsProxy && port) base = addProxyVariables(base, findPort('*'));
  const env = { ...base };
  for (const [name, text] of Object.entries(options.environment))
    env[name] = expand(`environment.${name}`, text, { env: base, findPort });
  const { command } = options;
  if (typeof command !== 'string')
    return { command: command.map((word) => expand('command', word, { env, findPort })), env };
  // A shell that stays would take the program's signals, and hide the signal that ends the program.
  const exec = /[;&|()\n]|^\s*(\w+=|exec\s|[.!]\s)/.test(command.trim()) ? '' : 'exec ';
  return {
    command: ['/bin/sh', '-c', exec + expand('command', command, { env, findPort, isScript: true })],
    env,
  };
}

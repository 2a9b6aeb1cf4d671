/** What describes a program: the flags and variables of `musterd run`, which are also the fields of a service in `muster.yaml`. */
import { goDurationMs } from '@muster/base';
import {
  createFieldFlags,
  Failure,
  type Flags,
  groupFlags,
  LANE_FIELD,
  readFieldFlags,
  resolveLane,
} from '@muster/cli/command-line';
import { type InstancePut, parseDurationMs, parseUrlPort } from '@muster/contract';
import {
  checkValues,
  type Field,
  type Fields,
  formatFieldText,
  formatVariable,
  INSTANCE_FIELDS,
  isWithin,
  NAME_FIELDS,
  parseRegistration,
  REGISTRATION_FIELDS,
  readVariables,
} from '@muster/services';
import {
  DEADLINES,
  type Environment,
  type HealthSpec,
  type ServiceSpec,
  speaksHttp,
  takesCalls,
  type UpstreamSpec,
} from '@muster/supervisor';
import { endpoints } from '../client/project.ts';
import { REGISTRY_FLAGS } from '../client/registry-client.ts';
import type { Invocation } from '../process/command.ts';
import { ORIGIN_FIELDS, PROXY_FIELDS, parseUpstreams } from '../proxy/options.ts';
import { CONFIG_FIELDS, readConfigFlags } from './config-options.ts';
import { ALL_SERVICES, checkLaunch } from './launch.ts';
import { parseSignal } from './signals.ts';

const DAY_MS = 86_400_000;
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
    help: 'Then wait for up to this many seconds until the program has no connections. By default, a connection that is in use gets 30 s.',
  },
  stop_signal: {
    type: 'text',
    flag: 'stop-signal',
    expected: 'a signal such as SIGINT',
    accepts: (text) => parseSignal(String(text)) !== undefined,
    help: 'The signal that stops the program, such as SIGINT. By default, up sends SIGTERM, and run passes on the signal that it got.',
  },
  stop_grace_period: {
    type: 'number',
    expected: 'a time of up to 24h, such as 30s or 1m30s',
    accepts: (time) => isWithin(convertToMs(time as string), 0, DAY_MS),
    flag: 'stop-grace-period',
    help: 'Kill the program if it still runs this long after its signal, such as 30s. The default is 10s, but run sets no limit after SIGTERM.',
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
  trial: {
    type: 'text',
    expected: 'calls or health',
    accepts: (word) => word === 'calls' || word === 'health',
    help: 'What the trial of a configuration rests on. With calls, the default, a busy program needs Prometheus metrics or callers that report. With health, it needs neither.',
  },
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
It gets calls as an instance of service NAME once it has answered a request, and not with 503. It is healthy while its port is open,
unless --check or --health /PATH asks for more. A program that speaks neither HTTP nor gRPC needs --scheme tcp.

At a shutdown, callers that use Muster's SDK are waited for, for 5 s at most, and --linger SECONDS gives others time.
The program gets the signal when its requests in flight have finished.`,
  examples: [
    'musterd run orders -- node server.js',
    "musterd run files --version 2.1.0 --health / -- python3 -m http.server '$PORT'",
    'musterd run shop --port 8080 --upstream orders -- ./shop',
    `musterd run shop --env 'CART_SERVICE_ADDR=\${cart.address}' -- ./shop`,
    "musterd run shop --config shared,shop=shop.yaml -- ./shop --settings '$MUSTER_CONFIG_FILE'",
  ],
  flags: groupFlags(
    {
      ...createFieldFlags(RUN_FIELDS),
      ...createFieldFlags({ env: ENV, ...CONFIG_FIELDS, ...ORIGIN_FIELDS }, { hasVariables: false }),
      ...REGISTRY_FLAGS,
    } as Flags,
    {
      'Usual flags': ['port', 'health', 'version', 'zone', 'namespace'],
      'Calling other services': ['upstream', 'env', 'proxy', 'allowed-origins', 'cache-file'],
      'Shared configuration': ['config', 'config-check', 'config-reload', 'trial'],
      'Where callers reach the program': ['address', 'url', 'listen-port', 'scheme'],
      'Which calls it gets': ['tag', 'meta', 'weight', 'warmup', 'lane'],
      'Health and shutdown': ['check', 'ttl', 'linger', 'finish', 'stop-signal', 'stop-grace-period'],
    },
  ),
  /** `npm exec` takes the dashes away. */
  normalize: (argv: readonly string[]) =>
    argv.includes('--') || argv.slice(0, 2).some((word) => word.startsWith('-'))
      ? argv
      : [...argv.slice(0, 1), '--', ...argv.slice(1)],
};

/** The members of a `ServiceSpec` that do not come from `RUN_FIELDS`. */
type Declaration = Pick<ServiceSpec, 'name' | 'kind' | 'command' | 'environment' | 'env'> &
  Partial<
    Pick<
      ServiceSpec,
      | 'key'
      | 'directory'
      | 'dotEnv'
      | 'configs'
      | 'replicas'
      | 'restart'
      | 'dependsOn'
      | 'updateOrder'
      | 'health'
    >
  >;

/** The checked values of `RUN_FIELDS`, which explains each. */
type RunValues = Record<string, unknown> & {
  id?: string;
  listenPort?: number;
  scheme?: string;
  linger?: number;
  finish?: number;
  stop_signal?: string;
  stop_grace_period?: number | string;
  upstream?: string[];
  proxy?: boolean;
  cacheFile?: string;
  trial?: ServiceSpec['trial'];
};

/** Throws a `FieldError` for a bad value. It leaves in the environment only those variables that the program is to inherit. */
export function parseRunOptions({ args: [name = '', ...words], dashAt, flags }: Invocation): ServiceSpec {
  if (dashAt !== 1 || words.length === 0 || words[0]?.startsWith('-'))
    throw new Failure(`expected the name of a service and a command: musterd run ${RUN_DEFINITION.usage}`, 2);

  const path = (flags.health as string[] | undefined)?.find((text) => text.startsWith('/'));
  const otherFlags = path ? { ...flags, health: undefined } : flags;
  const { env: pairs = [], ...given } = readFieldFlags({ ...RUN_FIELDS, env: ENV }, otherFlags);
  if (path) given.health = path;

  const configs = readConfigFlags(readFieldFlags(CONFIG_FIELDS, flags));
  const expanded = configs.some(({ target }) => target)
    ? 'PORT|MUSTER_CONFIG_DIR|MUSTER_CONFIG_FILE'
    : 'PORT';
  const command = words.map((word) => escapeAllBut(expanded, word));
  const environment = Object.fromEntries((pairs as string[]).map((pair) => pair.split(/=(.*)/s)));
  const spec = buildSpec({ name, kind: 'server', command, environment, configs, env: process.env }, given);
  setVariables(spec.variables);
  return spec;
}

/** On a command line only the variables that `names` matches are expanded. An argument with spaces is taken to be a script that expands them itself. */
function escapeAllBut(names: string, word: string): string {
  const isScript = /\s/.test(word);
  return word.replace(isScript ? /\$/g : new RegExp(`\\$(?!(${names})\\b|\\{(${names})\\})`, 'g'), '$$$$');
}

/** Gives this process these variables of `RUN_FIELDS` and no others, because the SDK would add them to each registration. */
export function setVariables(variables: Environment): void {
  for (const [name, field] of Object.entries(RUN_FIELDS)) {
    const variable = formatVariable(name, field);
    if (variables[variable] === undefined) delete process.env[variable];
    else process.env[variable] = variables[variable];
  }
}

/**
 * Builds the spec of `run` or of a service in the file. `given` has valid values of `RUN_FIELDS`, or a path under `health`, and the
 * `MUSTER_*` variables supply the others. Throws a `FieldError` if the values do not fit together.
 */
export function buildSpec(declaration: Declaration, given: Record<string, unknown>): ServiceSpec {
  checkValues(NAME_FIELDS, { name: declaration.name });
  const values = completeValues(given, declaration.env);
  const fields: InstancePut = Object.fromEntries(
    Object.entries(values).filter(([name]) => name in INSTANCE_FIELDS),
  );
  const port = values.listenPort ?? findFixedPort(fields);
  const scheme = values.scheme ?? inferScheme(fields, port);

  const spec: ServiceSpec = {
    key: declaration.name,
    directory: undefined,
    variables: formatVariables(declaration, values),
    id: values.id,
    port,
    scheme,
    fields,
    health: planHealth({ ...declaration, scheme, fields }),
    upstreams: parseUpstreams(values.upstream).map((upstream) => ({ ...upstream, isListed: true })),
    setsProxy: values.proxy ?? false,
    cacheFile: values.cacheFile,
    configs: [],
    trial: values.trial ?? 'calls',
    replicas: 1,
    restart: 'no',
    dependsOn: [],
    updateOrder: undefined,
    stopSignal: parseSignal(values.stop_signal ?? ''),
    lingerMs: convertToMs(values.linger),
    finishMs: convertToMs(values.finish),
    graceMs: convertToMs(values.stop_grace_period),
    ...declaration,
  };
  return { ...spec, upstreams: listUpstreams(spec) };
}

function completeValues(given: Record<string, unknown>, env: Environment): RunValues {
  const { health, ...others } = given;
  const isPath = String(health).startsWith('/');
  const explicit = isPath ? { ...others, check: { ...(others.check as object), http: health } } : given;

  const values: RunValues = { ...readVariables(RUN_FIELDS, env, explicit, endpoints()), ...explicit };
  if (values.lane) values.lane = resolveLane(values.lane as string);
  return values;
}

function formatVariables({ kind }: Declaration, values: RunValues): Environment {
  const passed = kind === 'self-registering' ? Object.keys(REGISTRATION_FIELDS) : INHERITED;
  const variables: Record<string, string | undefined> = {};
  for (const [name, field] of Object.entries(RUN_FIELDS)) {
    const isPassed = name in values && passed.includes(name);
    variables[formatVariable(name, field)] = isPassed ? formatFieldText(values[name]) : undefined;
  }
  return variables;
}

function findFixedPort({ port, url = '' }: InstancePut): number | undefined {
  return port ?? (HAS_PORT.test(url) ? parseUrlPort(url) : undefined);
}

/** A URL with another port than the program's may be that of a proxy, which ends TLS. */
function inferScheme({ url = '' }: InstancePut, port: number | undefined): string {
  const isProgramsUrl = port !== undefined && port === parseUrlPort(url);
  return isProgramsUrl ? new URL(url).protocol.replace(':', '') : 'http';
}

function planHealth(spec: Pick<ServiceSpec, 'kind' | 'scheme' | 'fields'>): HealthSpec {
  // The check is for the program's own port, which is not known yet.
  const { ttlSeconds } = parseRegistration({ ...spec.fields, url: 'http://localhost' });
  const interval = spec.fields.check?.interval;
  const intervalMs = interval === undefined ? undefined : parseDurationMs(String(interval));
  return {
    readiness: chooseReadiness(spec),
    intervalMs: intervalMs ?? (ttlSeconds * 1000) / 3,
    startIntervalMs: intervalMs ?? DEADLINES.start.checkEveryMs,
    // The check itself counts its `failures`.
    retries: 1,
    startLimitMs: DEADLINES.start.limitMs,
  };
}

function chooseReadiness(spec: Pick<ServiceSpec, 'kind' | 'scheme' | 'fields'>): HealthSpec['readiness'] {
  if (spec.fields.check || spec.kind === 'self-registering') return 'check';
  if (!takesCalls(spec)) return 'uptime';
  return speaksHttp(spec) ? 'answer' : 'port';
}

/** Returns the listed upstreams and those that a placeholder names. A trial launch finds the latter, and any bad placeholder too. */
function listUpstreams(spec: ServiceSpec): UpstreamSpec[] {
  const upstreams = [...spec.upstreams];
  const findPort = (service: string) => {
    const isKnown = service === ALL_SERVICES || upstreams.some((known) => known.service === service);
    if (isKnown) return 0;

    checkValues(NAME_FIELDS, { name: service });
    upstreams.push({ service, port: 0, isListed: false });
    return 0;
  };
  checkLaunch(spec, findPort);
  return upstreams;
}

/** A number counts seconds, and a text has its unit. */
function convertToMs(time: number | string | undefined): number | undefined {
  if (time === undefined) return undefined;
  return typeof time === 'number' ? time * 1000 : goDurationMs(String(time));
}

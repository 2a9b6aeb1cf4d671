/** One table of flags drives parsing, environment variables and `--help`. */
import { ADAPTER_FLAGS, ADAPTER_URL_FLAGS, parseAddresses } from '@muster/daemon/adapters';
import {
  flag,
  listFlags,
  misused,
  type ParsedFlags,
  parseValue,
  type ServerFlag,
  scanArguments,
  toVariableName,
} from '@muster/daemon/command-line';
import { CLIENT_FLAGS, findExposedUrl } from '@muster/daemon/flags';
import {
  BadValue,
  parseBoolean,
  parseDuration,
  parseEnum,
  parseListenUrls,
  parseNames,
  parsePositive,
  parsePositiveDuration,
  parseText,
} from '@muster/process/flag-values';
import { formatHelp } from '@muster/process/help';

const duration = (text: string): number => (parseDuration(text) === 0 ? 0 : parsePositiveDuration(text));

function listenUrls(value: string): readonly string[] {
  const urls = parseListenUrls(value);
  if (urls.length === 0) throw new BadValue('expected at least one URL');
  return urls;
}

function parseListenAddress(text: string): string | undefined {
  const [address, more] = parseAddresses(text);
  if (more !== undefined) throw new BadValue('expected one address');
  return address;
}

function parseHostAndPort(text: string): string | undefined {
  if (text === '' || /^(\[[\da-f:.]+\]|[\w.-]+):[1-9]\d{0,4}$/i.test(text)) return text || undefined;
  throw new BadValue('expected a host and a port, such as 10.0.0.21:2391');
}

const balance = parseEnum(['sticky', 'round-robin']);
const level = parseEnum(['debug', 'info', 'warn', 'error']);

const USUAL = {
  endpoints: flag(parseNames, '127.0.0.1:2379', 'Members of the cluster, comma-separated.'),
  'listen-urls': flag(listenUrls, 'http://127.0.0.1:2390', 'Where to serve, comma-separated.'),
  'log-level': flag(level, 'info', 'debug, info, warn or error.'),
};

const PEERS = {
  'listen-peer-address': flag(
    parseListenAddress,
    '',
    'Where other gateways and the members ask this one about its callers, such as 0.0.0.0:2391. Default: any free port at the host of --listen-urls.',
  ),
  'advertise-peer-address': flag(
    parseHostAndPort,
    '',
    'The host and port by which they reach it, if that differs.',
  ),
};

const UPSTREAM = {
  user: flag(parseText, '', 'User name, or name:password, for requests without a token.'),
  password: flag(parseText, '', "The user's password."),
  'token-user': flag(
    parseText,
    '',
    "name:password for the gateway's own work: events, rules and finding other gateways. Certificates as logins need the role root, and so do scoped and OIDC tokens in front of etcd. Default: --user.",
  ),
  'token-cert': flag(
    parseText,
    '',
    'PEM file of a certificate that takes the place of --token-user. Unlike --cert, it is never lent to clients.',
  ),
  'token-key': flag(parseText, '', 'PEM file of its key.'),
  'allow-anonymous-admin': flag(
    parseBoolean,
    'false',
    'Lets --user or --cert write, or even have the role root.',
  ),
  'allow-cleartext-password': flag(
    parseBoolean,
    'false',
    'Sends passwords and tokens to other hosts even without TLS.',
  ),
  cacert: flag(parseText, '', 'PEM file of the authorities that sign the members.'),
  cert: flag(parseText, '', 'PEM file of the certificate shown to the members.'),
  key: flag(parseText, '', 'PEM file of its key.'),
  'server-name': flag(parseText, '', "Name expected in the members' certificates instead of their address."),
  'insecure-skip-tls-verify': flag(parseBoolean, 'false', 'Do not verify the members. For tests.'),
  balance: flag(balance, 'sticky', 'sticky stays with one healthy member; round-robin rotates over all.'),
  'dial-timeout': flag(duration, '5s', 'How long a call waits for a connection to a member.'),
  'keepalive-time': flag(duration, '10s', 'Idle time before a member is pinged. 0 never pings.'),
  'keepalive-timeout': flag(duration, '6s', 'Time a member has to answer a ping.'),
  'auto-sync-interval': flag(duration, '0', 'Interval for refreshing the endpoints. 0 is never.'),
  'max-request-bytes': flag(parsePositive, '1572864', "The members' own limit of a request."),
};

const TLS = {
  'cert-file': flag(parseText, '', 'PEM file of the certificate for https URLs.'),
  'key-file': flag(parseText, '', 'PEM file of its key.'),
  'trusted-ca-file': flag(parseText, '', "PEM file of callers' authorities. Requires certificates."),
  'client-cert-auth': flag(
    parseBoolean,
    'false',
    "Callers without a certificate are refused. If --token-user has the role root, a certificate's common name is the user.",
  ),
  'client-crl-file': flag(parseText, '', "Callers' certificates that are revoked, as PEM or DER."),
};

const SHUTDOWN = {
  'shutdown-delay': flag(
    duration,
    '0s',
    'Time to keep serving after /readyz has begun to fail, so that load balancers can stop sending first.',
  ),
  'shutdown-timeout': flag(duration, '10s', 'How long running requests may take when the gateway stops.'),
};

export const FLAGS = {
  ...USUAL,
  ...UPSTREAM,
  ...TLS,
  ...CLIENT_FLAGS,
  ...ADAPTER_FLAGS,
  ...PEERS,
  ...SHUTDOWN,
};

export type GatewayFlagValues = ParsedFlags<typeof FLAGS>;

type GatewayCommandLine =
  | { readonly action: 'help' }
  | { readonly action: 'version' }
  | { readonly action: 'run'; readonly values: GatewayFlagValues };

const PREFIX = 'MUSTER_GATEWAY';
const TABLE = new Map<string, ServerFlag>(Object.entries(FLAGS));

const takesValue = (name: string) => TABLE.has(name) && TABLE.get(name)?.parse !== parseBoolean;
const seeHelp = (message: string) => misused(`${message}\nSee 'musterd gateway --help'.`);

/** Flags override variables (`MUSTER_GATEWAY_LISTEN_URLS`), which override defaults. Throws `StartRefused`. */
export function readCommandLine(args: readonly string[], env: NodeJS.ProcessEnv): GatewayCommandLine {
  const given = new Map(scanArguments(args, takesValue, seeHelp));
  if (given.has('help')) return { action: 'help' };
  if (given.has('version')) return { action: 'version' };
  for (const name of given.keys())
    if (!TABLE.has(name)) throw seeHelp(`flag provided but not defined: --${name}`);
  const values: Record<string, unknown> = {};
  for (const [name, flag] of TABLE) {
    const variable = toVariableName(PREFIX, name);
    const source = given.has(name) ? `--${name}` : variable;
    values[name] = parseValue(
      flag,
      given.get(name) ?? (env[variable] || flag.fallback),
      (shown, { explanation }) =>
        misused(`invalid value ${JSON.stringify(shown)} for ${source}: ${explanation}`),
    );
  }
  refuseUnusedTlsFlags(values as GatewayFlagValues);
  refuseUncheckedUrl(values as GatewayFlagValues);
  return { action: 'run', values: values as GatewayFlagValues };
}

/** Whether any listener has an https URL. */
export const wantsTls = (values: GatewayFlagValues): boolean =>
  (['listen-urls', ...ADAPTER_URL_FLAGS] as const).some((name) =>
    values[name].some((url) => url.startsWith('https:')),
  );

/** An operator who gives these flags expects TLS, so the gateway must not start without it. */
function refuseUnusedTlsFlags(values: GatewayFlagValues): void {
  if (wantsTls(values)) return;
  for (const name of Object.keys(TLS) as (keyof typeof TLS)[]) {
    if (values[name]) throw misused(`--${name} has no effect without an https URL in --listen-urls`);
  }
}

/** A plain URL on loopback may stay beside one that requires certificates, because no other machine reaches it. */
function refuseUncheckedUrl(values: GatewayFlagValues): void {
  const exposed = findExposedUrl(values['listen-urls']);
  if (exposed === undefined || values['trusted-ca-file'] === '' || values['client-cert-optional']) return;
  throw misused(
    `--trusted-ca-file would keep nobody out, because other machines reach ${exposed} without a certificate: use https or a ` +
      'loopback address, or admit clients without a certificate with --client-cert-optional',
  );
}

export function helpText(): string {
  return formatHelp({
    usage: 'musterd gateway [FLAGS]',
    paragraphs: [
      "Serves Muster's REST, WebSocket and JSON interfaces in front of any etcd v3 cluster.",
      `Flags are shown with their defaults. Every flag is also read from the environment, such as
${toVariableName(PREFIX, 'listen-urls')}. --version prints the version.`,
    ],
    examples: ['musterd gateway --endpoints 10.0.0.11:2379,10.0.0.12:2379'],
    rows: listFlags<ServerFlag>({
      'Usual flags': USUAL,
      'Connecting to the members': UPSTREAM,
      'Serving with TLS': TLS,
      Clients: CLIENT_FLAGS,
      Adapters: ADAPTER_FLAGS,
      'Other gateways': PEERS,
      Shutdown: SHUTDOWN,
    }),
  });
}

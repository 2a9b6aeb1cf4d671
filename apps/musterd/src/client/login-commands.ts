/** `musterd login` signs a person in through their browser, with a redirect to loopback (RFC 8252). `musterd logout` ends that. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { orElse, printableLines } from '@muster/base';
import {
  bool,
  CommandFailure,
  duration,
  type FlagValues,
  int,
  readInputFile,
  string,
} from '@muster/cli/command-line';
import type { CurrentUser, IssuerList } from '@muster/contract';
import { type Client, MusterError } from '@muster/sdk';
import { send } from '@muster/sdk/admin';
import {
  beginSignIn,
  finishSignIn,
  narrowScopes,
  revokeSignIn,
  type SignIn,
  type SignInIssuer,
} from '@muster/sign-in';
import type { CommandBody } from '../process/command.ts';
import {
  dropInheritedLogin,
  findLogins,
  findOtherCredentials,
  removeLogin,
  saveLogin,
} from './login-store.ts';
import { openRegistry } from './open-registry.ts';
import { describeForeign, endpoints } from './project.ts';
import { describeTlsFailure, REGISTRY_FLAGS } from './registry-client.ts';

const FLAGS = {
  issuer: string('The URL of the issuer, if the registry has several.'),
  port: int('The port of the redirect URI http://127.0.0.1:PORT/callback. By default it is any free one.'),
  'no-browser': bool(
    'Only prints the URL. Otherwise it is opened too, with the program in BROWSER if that is set.',
  ),
  timeout: duration('How long to wait for the sign-in.', '5m'),
  ...REGISTRY_FLAGS,
};
const REGISTRY_TIMEOUT_MS = 5_000;

type LoginFlags = FlagValues<typeof FLAGS>;

export const LOGIN: CommandBody<typeof FLAGS> = {
  arity: [0, 0],
  description: 'Commands without other credentials then use that login.',
  examples: ['MUSTER_ENDPOINTS=https://muster.example:2379 musterd login'],
  flags: FLAGS,
  run: ({ flags }) => logIn(flags),
};

export const LOGOUT: CommandBody<typeof REGISTRY_FLAGS> = {
  arity: [0, 0],
  description: 'It also ends the token in MUSTER_TOKEN or MUSTER_TOKEN_FILE, and fails if that stays valid.',
  flags: REGISTRY_FLAGS,
  run: ({ flags }) => logOut(flags),
};

const say = (text: string) => void process.stderr.write(`${printableLines(text)}\n`);

async function logIn(flags: LoginFlags): Promise<void> {
  // Without `auth`, the client would use the former login or the variables.
  const registry = await openRegistry(flags, {
    auth: { token: undefined as never },
    logger: { info() {}, warn() {} },
  });
  const other = findOtherCredentials(process.env);
  const members = endpoints(registry);
  try {
    const foreign = describeForeign(registry);
    if (foreign) throw new CommandFailure(foreign);
    const { issuers } = await get<IssuerList>(registry.muster, 'issuers');
    await receiveSignIn(chooseIssuer(issuers, flags.issuer), flags, async (signIn) => {
      const { name } = await get<CurrentUser>(registry.muster, 'user', signIn.token);
      if (name === undefined) throw new CommandFailure('the registry has no users, so it needs no login');
      await saveLogin({ ...signIn, name, endpoints: members });
      say(`You are logged in to ${members.join(', ')} as ${name}.`);
      if (!signIn.refreshToken)
        say(
          `The issuer gave no refresh token, so this lasts until ${new Date(signIn.askedAtMs + signIn.lifetimeMs).toLocaleString()}.`,
        );
      if (other) say(`Commands will not use this login while ${other} is set.`);
    });
  } catch (error) {
    throw error instanceof CommandFailure ? error : new CommandFailure((error as Error).message);
  } finally {
    await registry.muster.close();
  }
}

async function get<T>(muster: Client, name: string, token?: string): Promise<T> {
  const request = { path: `/v1/auth/${name}`, headers: token ? { authorization: `Bearer ${token}` } : {} };
  try {
    return (await send<T>(muster, request, { timeout: REGISTRY_TIMEOUT_MS })).body;
  } catch (error) {
    if (!(error instanceof MusterError)) throw error;
    if (error.status === undefined)
      throw new CommandFailure(
        (await describeTlsFailure()) ?? `${error.message}: is MUSTER_ENDPOINTS correct?`,
      );
    throw token ? new CommandFailure(`the registry does not accept this sign-in: ${error.message}`) : error;
  }
}

function chooseIssuer(issuers: readonly SignInIssuer[], named: string): SignInIssuer {
  const trim = (url: string) => url.replace(/\/$/, '');
  const [first, second] = issuers.filter(({ url }) => named === '' || trim(url) === trim(named));
  if (first && (named || !second)) return first;
  if (issuers.length === 0)
    throw new CommandFailure(
      'the registry has no issuer at which people can sign in: `musterd ctl access apply` adds one',
    );
  throw new CommandFailure(`--issuer must name one of: ${issuers.map(({ url }) => url).join(', ')}`, 2);
}

/** Sends the person to the issuer and waits for their return. The browser is told how `keep` has ended. */
async function receiveSignIn(
  issuer: SignInIssuer,
  flags: LoginFlags,
  keep: (signIn: SignIn) => Promise<void>,
) {
  const server = createServer();
  await once(server.listen(flags.port, '127.0.0.1'), 'listening').catch((error: Error) => {
    throw new CommandFailure(`${error.message}: choose another --port`);
  });
  const redirectUri = `http://127.0.0.1:${(server.address() as AddressInfo).port}/callback`;
  const done = Promise.withResolvers<void>();
  const late = `no sign-in came back in time. If the issuer has refused the redirect URI, register ${redirectUri} there and give its --port`;
  const timer = setTimeout(
    () => done.reject(new CommandFailure(late)),
    Math.min(flags.timeout.ms, 2 ** 31 - 1),
  );
  done.promise.catch(() => {});
  try {
    let { url, pending } = await beginSignIn(issuer, redirectUri);
    let outcome: Promise<void> | undefined;
    server.on('request', async (request, response) => {
      const query = orElse(() => new URL(request.url ?? '', redirectUri).searchParams, undefined);
      // Any page or program can reach this port, and must not be able to end the wait.
      if (query?.get('state') !== pending.state) return void response.writeHead(404).end();
      const narrowed = narrowScopes(pending, query);
      const again = narrowed && (await beginSignIn(narrowed, redirectUri).catch(() => undefined));
      if (again) {
        pending = again.pending;
        return void response.writeHead(303, { location: again.url }).end();
      }
      clearTimeout(timer);
      const ended = (outcome ??= finishSignIn(pending, query).then(keep));
      const text = await ended.then(
        () => 'You are logged in to Muster, and can close this tab.',
        (error: Error) => `The login has failed. ${error.message}`,
      );
      response.writeHead(200, {
        'content-type': 'text/plain; charset=utf-8',
        'x-content-type-options': 'nosniff',
      });
      await new Promise((sent) => (response.destroyed ? sent(0) : response.on('close', sent).end(text)));
      ended.then(done.resolve, done.reject);
    });
    say(`Sign in with a browser on this machine, at:\n\n  ${url}\n`);
    if (!flags['no-browser']) openBrowser(url);
    await done.promise;
  } finally {
    clearTimeout(timer);
    server.close();
    server.closeAllConnections();
  }
}

/** A failure does not matter, because the URL has been printed. */
function openBrowser(url: string): void {
  const openers: Record<string, string[]> = {
    darwin: ['open'],
    win32: ['rundll32', 'url.dll,FileProtocolHandler'],
  };
  const [program = 'xdg-open', ...args] = process.env.BROWSER
    ? [process.env.BROWSER]
    : (openers[process.platform] ?? []);
  spawn(program, [...args, url], { stdio: 'ignore', detached: true })
    .on('error', () => {})
    .unref();
}

async function logOut(flags: FlagValues<typeof REGISTRY_FLAGS>): Promise<void> {
  dropInheritedLogin(process.env);
  const hasToken = Boolean(process.env.MUSTER_TOKEN || process.env.MUSTER_TOKEN_FILE);
  const found = findLogins(endpoints(), 'some');
  if (found.length === 0 && !hasToken) say(`You are not logged in to ${endpoints().join(', ')}.`);
  for (const { folder } of found) {
    const login = await removeLogin(folder);
    if (!login) continue;
    say(`${login.name} is logged out of ${login.endpoints.join(', ')}.`);
    say(await revokeSignIn(login));
  }
  if (hasToken) await endToken(flags);
}

/** Ends the token that the variables name, whatever other credentials there are. */
async function endToken(flags: FlagValues<typeof REGISTRY_FLAGS>): Promise<void> {
  const { MUSTER_TOKEN: given, MUSTER_TOKEN_FILE: file = '' } = process.env;
  const token = given || readInputFile(file).trim();
  const registry = await openRegistry(flags, { auth: { token } });
  try {
    const foreign = describeForeign(registry);
    if (foreign) throw new CommandFailure(foreign);
    await registry.muster.auth.logout().catch(failLogout);
    say(`The token is logged out of ${endpoints(registry).join(', ')}.`);
  } finally {
    await registry.muster.close();
  }
}

function failLogout({ message }: Error): never {
  throw new CommandFailure(`the token was not ended: ${message}`);
}

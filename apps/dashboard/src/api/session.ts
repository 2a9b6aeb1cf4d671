/** The login, and requests on its behalf. Tokens are stored for the tab, so that they survive a reload. The password stays in memory. */
import { sleep } from '@muster/base';
import type { CurrentUser, IssuerList, LoginRequest, LoginResult } from '@muster/contract';
import { isCleartext } from '@muster/contract';
import { type ApiRequest, type ApiResponse, send } from '@muster/sdk/admin';
import { connect } from '@muster/sdk/browser';
import { browserClock } from '@muster/sdk/browser-clock';
import type { PendingSignIn, SignIn, SignInIssuer } from '@muster/sign-in';
import { computed, signal } from '@preact/signals';
import { baseUrl, endpoint } from './endpoint.ts';
import { getErrorMessage, getErrorStatus } from './errors.ts';
import { findPageServer, followToken, isLeaderless, reopen, viewAt } from './failover.ts';
import { clearStored, readStored, store } from './tab-storage.ts';

type Session = { readonly name: string; readonly token: string; readonly signIn?: SignIn };
type Prompt = { readonly done: () => void; readonly isOptional?: true; readonly error?: unknown };

const REVOKE_WAIT_MS = 3_000;
const ASK_MEMBERS_EVERY_MS = 2_000;
/** The reads that take the parameter `consistency`. */
const SERIALIZABLE_PATHS =
  /^\/v1\/(?:kv|entry|namespaces|overrides|instances|services(?:\/[^/]+\/instances(?:\/[^/]+)?)?)$/;
const PENDING = `muster-sign-in ${baseUrl}`;
const LOGGED_OUT = `muster-logout ${baseUrl}`;

/** This is `undefined` until a server has asked for a login and got one. */
export const session = signal(readStored<Session>('session'));

/** While this is set, the person is asked to log in. Unless that `isOptional`, requests wait for `done`. */
export const loginPrompt = signal<Prompt | undefined>(undefined);

/** This is set from a logout until the page is loaded again. `notice` says what stays valid, and `server` can serve the page. */
export const logout = signal<{ readonly notice?: string | undefined; readonly server?: string } | undefined>(
  undefined,
);

/** If a logout has reloaded the page, this says what stays valid of the login. */
export const logoutNotice = sessionStorage.getItem(LOGGED_OUT);
sessionStorage.removeItem(LOGGED_OUT);
if (logoutNotice) offerLogin();

/** The name under which the server knows this browser. A client certificate, or a gateway's own user, gives one without a session. */
export const userName = signal(session.peek()?.name);

/** A gateway with a user of its own demands no login, but refuses what that user may not do. */
export const wasRefusedWithoutLogin = signal(false);

/** The clients for requests open no socket. A move does not close them, so that an action under way gets its answer. */
const anonymousClient = computed(() => connect({ endpoints: endpoint.value }));
/** The login dialog asks before a login goes anywhere without TLS. */
const userClient = computed(() => connect({ endpoints: endpoint.value, auth, allowCleartextPassword: true }));
const auth = {
  get token() {
    return session.peek()?.token as string;
  },
};

let credentials: LoginRequest | undefined;
let renewal: Promise<void> | undefined;
let refreshing: Promise<boolean> | undefined;

const loadSignIn = () => import('@muster/sign-in');
// The server of this page may be gone by the time that the token expires.
if (session.peek()?.signIn) void loadSignIn();

function keepSession(next: Session): void {
  session.value = next;
  userName.value = next.name;
  store('session', next);
}

/** Rejects with the server's reason if the login is refused. */
export async function logIn({ name, password }: LoginRequest): Promise<void> {
  const request = { method: 'POST', path: '/v1/auth/login', body: { name, password } } as const;
  const { token } = (await send<LoginResult>(anonymousClient.peek(), request, { retry: false })).body;
  const before = session.peek();
  credentials = { name, password };
  const isSomebodyElse = before !== undefined && (before.name !== name || before.signIn);
  if (isSomebodyElse) clearStored();
  keepSession({ name, token });
  // What is on the page was read with the permissions of somebody else.
  if (isSomebodyElse) return reopen();
  endPrompt();
}

/** Lists the issuers at which people can sign in. */
export async function listIssuers(): Promise<readonly SignInIssuer[]> {
  return (await send<IssuerList>(anonymousClient.peek(), { path: '/v1/auth/issuers' })).body.issuers;
}

/** Leaves the page for the issuer, which sends the person back to the one address that it knows of this server. */
export async function signInAt(issuer: SignInIssuer): Promise<void> {
  const server = await findPageServer();
  if (server !== undefined && server !== baseUrl) return location.assign(viewAt(server));

  const { url, pending } = await (await loadSignIn()).beginSignIn(issuer, `${baseUrl}/ui/`);
  sessionStorage.setItem(PENDING, JSON.stringify({ ...pending, hash: location.hash }));
  location.assign(url);
}

/** Completes a sign-in, if the page was opened with an issuer's answer, and goes back to the view at which it began. */
export async function resumeSignIn(): Promise<void> {
  const query = new URLSearchParams(location.search);
  if (!query.has('state') || !(query.has('code') || query.has('error'))) return;
  const pending: (PendingSignIn & { hash: string }) | null = JSON.parse(
    sessionStorage.getItem(PENDING) ?? 'null',
  );
  sessionStorage.removeItem(PENDING);
  history.replaceState(null, '', location.pathname + (pending?.hash ?? ''));
  dispatchEvent(new HashChangeEvent('hashchange'));
  try {
    if (!pending) throw new Error('This sign-in is over, or was begun in another tab. Sign in again.');
    const { finishSignIn, narrowScopes } = await loadSignIn();
    const narrowed = narrowScopes(pending, query);
    if (narrowed) return await signInAt(narrowed);
    const signIn = await finishSignIn(pending, query);
    const headers = { authorization: `Bearer ${signIn.token}` };
    const { name } = await send<CurrentUser>(anonymousClient.peek(), { path: '/v1/auth/user', headers }).then(
      ({ body }) => body,
      (error) => Promise.reject(new Error(`Muster does not accept this sign-in: ${getErrorMessage(error)}`)),
    );
    if (name !== undefined) keepSession({ name, token: signIn.token, signIn });
  } catch (error) {
    loginPrompt.value = { done: reopen, isOptional: true, error };
  }
}

/** Resolves with false if the issuer gives no further token. */
function refresh(current: Session, signIn: SignIn): Promise<boolean> {
  const replace = async () => {
    const next = await (await loadSignIn()).refreshSignIn(signIn);
    if (session.peek() === current)
      keepSession({
        ...current,
        token: (next ?? signIn).token,
        signIn: next ?? { ...signIn, refreshToken: undefined },
      });
    return next !== undefined;
  };
  return (refreshing ??= replace().finally(() => {
    refreshing = undefined;
  }));
}

/** Resolves with the token of a sign-in, which is renewed first if half of its time is over. */
export async function getFreshToken(): Promise<string> {
  const current = session.peek();
  const signIn = current?.signIn;
  if (signIn && Date.now() > signIn.askedAtMs + signIn.lifetimeMs / 2) await refresh(current, signIn);
  return session.peek()?.token as string;
}

/** Asks the server who this browser is. Without a login, the result is empty. */
export async function loadUser(signal?: AbortSignal): Promise<CurrentUser> {
  const request: ApiRequest<CurrentUser> = { path: '/v1/auth/user', query: { permissions: true } };
  // A gateway with a user of its own serves a browser without a login, so that refusal must bring no prompt.
  const found: CurrentUser = session.peek()
    ? await json(request, signal)
    : await send(anonymousClient.peek(), request, { ...(signal && { signal }), retry: false }).then(
        ({ body }) => body,
        (error) => (getErrorStatus(error) === 401 ? {} : Promise.reject(error)),
      );
  userName.value = found.name ?? session.peek()?.name;
  return found;
}

export function offerLogin(): void {
  loginPrompt.value = { done: reopen, isOptional: true };
}

export function forgetSession(): void {
  clearStored();
  // The socket would go on asking for this sign-in's tokens.
  if (session.peek()?.signIn) void reopen();
  session.value = userName.value = credentials = undefined;
}

export async function logOut(): Promise<void> {
  const current = session.peek();
  // Until the reload, requests wait without a prompt, and a refresh that is under way stores nothing.
  renewal = new Promise(() => {});
  session.value = userName.value = credentials = undefined;
  logout.value = {};
  clearStored();

  // This also moves away from a member that has just died.
  const server = await findPageServer();
  // The tokens are forgotten either way, so a server that fails does not keep the person waiting.
  const notice =
    current &&
    (await endSession(current).catch((error) => `The token was not ended: ${getErrorMessage(error)}`));

  if (server === baseUrl) {
    if (notice) sessionStorage.setItem(LOGGED_OUT, notice);
    location.reload();
  } else if (server !== undefined && !notice) location.assign(viewAt(server));
  // A page from another member could not read the notice.
  else logout.value = { notice, server: server ?? baseUrl };
}

/** Resolves with what stays valid of the session, if anything does. */
async function endSession({ token, signIn }: Session): Promise<string | undefined> {
  if (signIn) return (await loadSignIn()).revokeSignIn(signIn, REVOKE_WAIT_MS);
  const client = connect({ endpoints: endpoint.peek(), auth: { token }, allowCleartextPassword: true });
  await client.auth.logout({ timeout: REVOKE_WAIT_MS });
  return undefined;
}

/** Replaces a token that was refused, or moves to a member that accepts it. If neither works, it asks the person. */
export async function renew(refused: string | undefined): Promise<void> {
  if (session.peek()?.token !== refused) return;
  renewal ??= logInAgain().finally(() => {
    renewal = undefined;
  });
  return renewal;
}

async function logInAgain(): Promise<void> {
  const current = session.peek();
  let error: unknown;
  if (current?.signIn && (await refresh(current, current.signIn))) {
    // The registry may refuse the new token too, such as after its rules have changed.
    error = await send(userClient.peek(), { path: '/v1/auth/user' }).then(
      () => undefined,
      (thrown) => thrown,
    );
    if (getErrorStatus(error) !== 401) return;
  }
  try {
    // The page may have moved to a member without TLS since the person agreed.
    if (credentials && (isCleartext(baseUrl) || !isCleartext(endpoint.peek())))
      return await logIn(credentials);
  } catch (thrown) {
    if (getErrorStatus(thrown) !== 401) throw thrown;
    credentials = undefined;
  }
  const found = current && !current.signIn ? await followToken(current.token) : 'refused';
  if (found === 'accepted') return;

  return new Promise((resolve) => {
    const prompt = { done: resolve, error: error ?? loginPrompt.peek()?.error };
    loginPrompt.value = prompt;
    if (current && found === 'unknown') void awaitMemberWithToken(prompt, current.token);
  });
}

/** Withdraws the prompt if a member returns that still accepts the token. */
async function awaitMemberWithToken(prompt: Prompt, token: string): Promise<void> {
  let found: Awaited<ReturnType<typeof followToken>> = 'unknown';
  while (found === 'unknown' && loginPrompt.peek() === prompt) {
    found = await followToken(token);
    if (found === 'unknown') await sleep(browserClock, ASK_MEMBERS_EVERY_MS);
  }
  if (found === 'accepted' && loginPrompt.peek() === prompt) endPrompt();
}

function endPrompt(): void {
  loginPrompt.peek()?.done();
  loginPrompt.value = undefined;
}

/**
 * Sends a request as the user who is logged in. If the server wants a login, it waits for one and tries again. Other
 * failures are not retried, so that a view tells of them at once, and a long poll takes only one connection.
 */
export async function call<T>(
  request: ApiRequest<T>,
  signal?: AbortSignal,
  timeout = request.timeout ?? 10_000,
): Promise<ApiResponse<T>> {
  for (let attempt = 1; ; attempt++) {
    const token = session.peek()?.token;
    try {
      const sent = isLeaderless.peek() ? allowStale(request) : request;
      return await send(userClient.peek(), sent, { ...(signal && { signal }), timeout, retry: false });
    } catch (error) {
      if (getErrorStatus(error) === 403 && token === undefined) wasRefusedWithoutLogin.value = true;
      if (getErrorStatus(error) !== 401 || attempt === 3) throw error;
      await renew(token);
    }
  }
}

/** Lets a server answer from its own copy of the store, if the request is one that can. */
function allowStale<T>(request: ApiRequest<T>): ApiRequest<T> {
  const { method = 'GET', path, query } = request;
  const isPossible = method === 'GET' && SERIALIZABLE_PATHS.test(path);
  return isPossible ? { ...request, query: { ...query, consistency: 'serializable' } } : request;
}

/** Like `call`, but resolves with the parsed body. */
export async function json<T>(request: ApiRequest<T>, signal?: AbortSignal, timeout?: number): Promise<T> {
  return (await call(request, signal, timeout)).body;
}

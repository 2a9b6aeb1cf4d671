/** The login, and requests on its behalf. The token is stored for the tab, so that it survives a reload. The password stays in memory. */
import type { LoginRequest, LoginResult } from '@muster/contract';
import { type ApiRequest, type ApiResponse, send } from '@muster/sdk/admin';
import { connect } from '@muster/sdk/browser';
import { computed, signal } from '@preact/signals';
import { baseUrl, endpoint } from './endpoint.ts';
import { getErrorStatus } from './errors.ts';

type Session = { readonly name: string; readonly token: string };

const STORED = `muster-session ${baseUrl}`;

/** This is `undefined` until a server has asked for a login and got one. */
export const session = signal<Session | undefined>(
  JSON.parse(sessionStorage.getItem(STORED) ?? 'null') ?? undefined,
);

/** While this is set, the person is asked to log in. Unless that `isOptional`, requests wait for `done`. */
export const loginPrompt = signal<{ readonly done: () => void; readonly isOptional?: true } | undefined>(
  undefined,
);

/** A gateway with a user of its own demands no login, but refuses what that user may not do. */
export const wasRefusedWithoutLogin = signal(false);

/** The clients for requests open no socket. A move does not close them, so that an action under way gets its answer. */
const anonymousClient = computed(() => connect({ endpoints: endpoint.value }));
const userClient = computed(() => connect({ endpoints: endpoint.value, auth }));
const auth = {
  get token() {
    return session.peek()?.token as string;
  },
};

let credentials: LoginRequest | undefined;
let renewal: Promise<void> | undefined;

/** Rejects with the server's reason if the login is refused. */
export async function logIn({ name, password }: LoginRequest): Promise<void> {
  const request = { method: 'POST', path: '/v1/auth/login', body: { name, password } } as const;
  const { token } = (await send<LoginResult>(anonymousClient.peek(), request, { retry: false })).body;
  const before = session.peek();
  credentials = { name, password };
  session.value = { name, token };
  sessionStorage.setItem(STORED, JSON.stringify(session.value));
  // What is on the page was read with the permissions of somebody else.
  if (before !== undefined && before.name !== name) return location.reload();
  loginPrompt.peek()?.done();
  loginPrompt.value = undefined;
}

export function offerLogin(): void {
  loginPrompt.value = { done: () => location.reload(), isOptional: true };
}

export function forgetSession(): void {
  sessionStorage.removeItem(STORED);
  session.value = credentials = undefined;
}

export function logOut(): void {
  sessionStorage.removeItem(STORED);
  location.reload();
}

/** Replaces a token that was refused, and asks the person if the password is not known or no longer right. */
export async function renew(refused: string | undefined): Promise<void> {
  if (session.peek()?.token !== refused) return;
  renewal ??= logInAgain().finally(() => {
    renewal = undefined;
  });
  return renewal;
}

async function logInAgain(): Promise<void> {
  try {
    if (credentials) return await logIn(credentials);
  } catch (error) {
    if (getErrorStatus(error) !== 401) throw error;
    credentials = undefined;
  }
  return new Promise((resolve) => {
    loginPrompt.value = { done: resolve };
  });
}

/**
 * Sends a request as the user who is logged in. If the server wants a login, it waits for one and tries again. Other
 * failures are not retried, so that a view tells of them at once, and a long poll takes only one connection.
 */
export async function call<T>(
  request: ApiRequest<T>,
  signal?: AbortSignal,
  timeout = 10_000,
): Promise<ApiResponse<T>> {
  for (let attempt = 1; ; attempt++) {
    const token = session.peek()?.token;
    try {
      return await send(userClient.peek(), request, { ...(signal && { signal }), timeout, retry: false });
    } catch (error) {
      if (getErrorStatus(error) === 403 && token === undefined) wasRefusedWithoutLogin.value = true;
      if (getErrorStatus(error) !== 401 || attempt === 3) throw error;
      await renew(token);
    }
  }
}

/** Like `call`, but resolves with the parsed body. */
export async function json<T>(request: ApiRequest<T>, signal?: AbortSignal, timeout?: number): Promise<T> {
  return (await call(request, signal, timeout)).body;
}

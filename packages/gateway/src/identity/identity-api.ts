/** Certificates and OIDC tokens, as an interceptor around `EtcdApi` that turns them into calls of a user of the store. */
import { type Clock, onAbort, utf8Text } from '@muster/base';
import { ERRORS, isPerson, KvError, suggestAccessLine, suggestUserLine } from '@muster/contract';
import { NO_HEADER } from '@muster/etcd';
import {
  type EtcdApi,
  type EtcdCallOptions,
  listAccesses,
  pendingWatch,
  type RequestOp,
  type WatchHandle,
  type WatchRequest,
  type WatchSink,
} from '@muster/kv';
import { type ApiFunction, interceptCalls } from '../tokens/scoped-api.ts';
import { toCanceled, wrapHandle } from '../tokens/scoped-watches.ts';
import { withoutCredentials } from '../tokens/token-checker.ts';
import type { ExternalIdentity, Identities } from './identities.ts';

/** `identity` is absent while authentication is off. */
type Acting = {
  readonly identity: ExternalIdentity | undefined;
  readonly call: EtcdCallOptions;
  readonly user?: string;
};

const PROBE_TIMEOUT_MS = 5000;

/**
 * Returns the calls that accept what `identities` covers. Other credentials pass through untouched. Calls that impersonate a
 * user go to `ownApi`, which has a stand-alone gateway's own login.
 */
export function acceptIdentities(
  api: EtcdApi,
  identities: Identities,
  clock: Clock,
  ownApi: EtcdApi = api,
): Partial<EtcdApi> {
  const parts: InterceptorParts = {
    chooseApi: (call) => (call.impersonate ? ownApi : api),
    identities,
    clock,
  };
  const covers = (token: string | undefined) => identities.covers(token);
  const calls = interceptCalls(parts.chooseApi, covers, (name, request, options, call) =>
    callAs(identities, options, name, request[0], (acting) => call(...request, acting)),
  );
  const streams: Pick<EtcdApi, 'watch' | 'snapshot'> = {
    watch: (request, sink, options) =>
      options && identities.covers(options.token)
        ? watchAs(parts, request, sink, options)
        : api.watch(request, sink, options),
    snapshot: (options) =>
      options && identities.covers(options.token) ? saveAs(parts, options) : api.snapshot(options),
  };
  const createToken: EtcdApi['createToken'] = async (request, options = {}) => {
    const { endsAtMs, ids } = await identities.findLifetime(options);
    const notAfterSeconds = Math.min(
      request.notAfterSeconds || Number.MAX_SAFE_INTEGER,
      Math.floor(endsAtMs / 1000),
    );
    const login = [...(request.login ?? []), ...ids];
    return (calls.createToken as EtcdApi['createToken'])({ ...request, notAfterSeconds, login }, options);
  };
  return { ...calls, ...streams, createToken };
}

/** Returns the options with which the store is called for a covered token, as its `nth` user. It waits only if it must, to keep calls in order. */
export function actAs(identities: Identities, options: EtcdCallOptions, nth = 0): Acting | Promise<Acting> {
  const { token, login } = options;
  const anonymous = withoutCredentials(options);
  const act = (identity: ExternalIdentity | undefined): Acting | Promise<Acting> => {
    if (identity === undefined) return { identity, call: anonymous };
    const user = identity.proof?.users?.[nth] ?? identity.user;
    if (login && !login.isProven) {
      login.user = { username: user, authRevision: 0 };
      const ended = identities.follow(identity);
      if (ended) login.onEnded = (listener) => onAbort(ended, () => listener(ended.reason));
    }
    const call = identities.accounts.actAs(user, anonymous);
    return call instanceof Promise
      ? call.then((identified) => ({ identity, user, call: identified }))
      : { identity, user, call };
  };
  if (login?.isProven && login.user) return act({ user: login.user.username, name: login.user.username });
  const identity = identities.identify(token as string, anonymous);
  return identity instanceof Promise ? identity.then(act) : act(identity);
}

/** Tries a call as each of a token's users until one is permitted. It repeats the call once if this server's login has ended. */
async function callAs(
  identities: Identities,
  options: EtcdCallOptions,
  method: string,
  request: unknown,
  send: ApiFunction,
) {
  let nth = 0;
  let isRepeated = false;
  for (;;) {
    const acting = actAs(identities, options, nth);
    const { identity, user, call } = acting instanceof Promise ? await acting : acting;
    try {
      return await send(call);
    } catch (error) {
      if (!identity) throw error;

      const isEnded = forgetIfEnded(identities, user, call, error);
      if (isEnded && isRepeated)
        throw new KvError('UNAVAILABLE', { detail: 'the users keep changing: try again' });
      isRepeated = isEnded;
      if (isEnded) continue;

      nth++;
      if (!mayTryAs(identity, nth, error)) throw explain(identities, identity, error, method, request);
    }
  }
}

/** Whether the identity has an `nth` user, who might be permitted what has failed with `error`. */
function mayTryAs({ proof }: ExternalIdentity, nth: number, error: unknown): boolean {
  return KvError.from(error).code === 'PERMISSION_DENIED' && Boolean(proof?.users?.[nth]);
}

async function* saveAs(
  { chooseApi, identities }: InterceptorParts,
  options: EtcdCallOptions,
): ReturnType<EtcdApi['snapshot']> {
  const { call } = await actAs(identities, options);
  yield* chooseApi(call).snapshot(call);
}

/** Returns whether the store has refused a login that this server made for the client, and then drops that. */
function forgetIfEnded(
  { accounts }: Identities,
  user = '',
  { token }: EtcdCallOptions,
  error: unknown,
): boolean {
  if (token === undefined || KvError.from(error).row.http !== 401) return false;
  accounts.forget?.(user, token);
  return true;
}

type InterceptorParts = {
  readonly chooseApi: (call: EtcdCallOptions) => EtcdApi;
  readonly identities: Identities;
  readonly clock: Clock;
};

/** The watch ends when its token does, or its user's permission. */
function watchAs(
  parts: InterceptorParts,
  request: WatchRequest,
  sink: WatchSink,
  options: EtcdCallOptions,
): WatchHandle {
  const { chooseApi, identities, clock } = parts;
  const open = ({ identity, user, call }: Acting): WatchHandle => {
    const api = chooseApi(call);
    if (identity === undefined) return api.watch(request, sink, call);
    let header = NO_HEADER;
    let listeners: readonly (() => void)[] = [];
    const forget = () => {
      for (const remove of listeners) remove();
    };
    const handle = api.watch(
      request,
      (response) => {
        header = response.header;
        if (response.type !== 'canceled') return sink(response);
        forget();
        const error = KvError.fromText(response.reason);
        if (forgetIfEnded(identities, user, call, error))
          return sink({ ...response, reason: ERRORS.UNAVAILABLE.text });
        const explained = explain(identities, identity, error, 'range', request);
        return sink(explained === error ? response : toCanceled(explained, header));
      },
      call,
    );
    const cancel = () => {
      forget();
      handle.cancel();
    };
    const ended = identities.follow(identity);
    const end = () => {
      cancel();
      sink(toCanceled(ended?.reason, header));
    };
    if (!options.signal?.aborted)
      listeners = [
        identities.followRoles(user ?? identity.user),
        onAbort(options.signal, forget),
        onAbort(ended, end),
      ];
    return wrapHandle(handle, cancel);
  };

  const refuse = (error: unknown): WatchHandle => {
    let isCanceled = false;
    clock.defer(() => isCanceled || options.signal?.aborted || sink(toCanceled(error, NO_HEADER)));
    return wrapHandle(undefined, () => (isCanceled = true));
  };
  return pendingWatch(
    chooseWatchUser(parts, request, options).then(
      (acting) => () => open(acting),
      (error) => () => refuse(error),
    ),
  );
}

/** Resolves with the first of a token's users who may read the watched range, or else with the last. */
async function chooseWatchUser(
  { chooseApi, identities }: InterceptorParts,
  request: WatchRequest,
  options: EtcdCallOptions,
): Promise<Acting> {
  // A gateway's login may have ended unnoticed, and only a call can be repeated with a new one.
  if (identities.accounts.forget && !identities.accounts.takesTokens) {
    const probe = { key: request.key, countOnly: true, serializable: true };
    const read: ApiFunction = (call) =>
      chooseApi({}).range(probe, { ...(call as EtcdCallOptions), timeoutMs: PROBE_TIMEOUT_MS });
    await callAs(identities, options, 'range', probe, read).catch(() => {});
  }

  for (let nth = 0; ; nth++) {
    const acting = await actAs(identities, options, nth);
    if (!acting.identity?.proof?.users?.[nth + 1]) return acting;
    if (identities.accounts.findPermissions(acting.user ?? '')?.mayRead(request.key, request.rangeEnd))
      return acting;
  }
}

/** Adds to a refusal the line of the access file that would permit the request. */
function explain(
  { accounts }: Identities,
  { user, proof }: ExternalIdentity,
  thrown: unknown,
  method: string,
  request: unknown,
): unknown {
  const { code } = KvError.from(thrown);
  const { access } = accounts;
  if ((code !== 'PERMISSION_DENIED' && code !== 'USER_EMPTY') || typeof access !== 'object') return thrown;

  // A gateway has served this client as one without a certificate, whose user lacks the permission.
  if (!accounts.has(user) && code === 'PERMISSION_DENIED' && accounts.forget) return thrown;
  if (!accounts.has(user)) {
    const detail = `the ${proof ? 'token' : 'certificate'} names ${JSON.stringify(user)}, who is no user: log in, or add to the access file services: { ${user}: {} }`;
    return new KvError('USER_EMPTY', { detail });
  }

  const permissions = accounts.findPermissions(user);
  if (code === 'USER_EMPTY' || !permissions || /^(lease|createToken)/.test(method)) return thrown;
  const deny = (what: string, line: string) =>
    new KvError('PERMISSION_DENIED', {
      detail: `${user} may not ${what}: the access file permits it with ${line}`,
    });
  if (!['range', 'put', 'deleteRange', 'txn', 'leaseTxn'].includes(method))
    return deny('administer the store', suggestUserLine('role: admin', user));

  const missing = listAccesses({ type: method, [method]: request } as RequestOp).filter(
    ({ type, key, rangeEnd }) =>
      type === 'read' ? !permissions.mayRead(key, rangeEnd) : !permissions.mayWrite(key, rangeEnd),
  );
  // A transaction that may not write would gain nothing from the permission to read.
  const first = missing.find(({ type }) => type === 'write') ?? missing[0];
  if (first === undefined) return thrown;
  const key = utf8Text(first.key.subarray(0, 200));
  const hasRole = isPerson(user, access);
  return deny(`${first.type} ${JSON.stringify(key)}`, suggestAccessLine(first.type, key, user, hasRole));
}

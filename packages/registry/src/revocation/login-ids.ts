/** Writes into each instance's document which login has registered it. An interceptor around `EtcdApi` covers direct writes. */
import { utf8Text } from '@muster/base';
import { unless } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, PutRequest, RequestOp, TxnRequest } from '@muster/kv';
import {
  decodeStored,
  instanceOfKey,
  REGISTRY_PREFIX,
  type ServiceId,
  type StoredInstance,
  withMembers,
} from '@muster/services';
import type { RegisteringLogin } from '../routing/revocation-table.ts';
import { findAuthor, isAt } from '../store/instances.ts';
import { type Registrants, type Revocations, toLoginId } from './revocations.ts';

/** The key of an instance that callers can find is shorter than this. */
const KEY_BYTES_MAX = 512;

export type LoginOptions = {
  readonly registrants: Registrants;
  readonly noteLogin: Revocations['noteLogin'];
};

/** Whether this server is the one to name the login of a call. */
export const namesLogin = ({ registrants }: LoginOptions, call: EtcdCallOptions): boolean =>
  !call.internal && registrants.covers(call);

/** Returns the writes that set the `loginId` of an instance, whatever its writer claims. */
export function writeLoginIds(api: EtcdApi, options: LoginOptions): Partial<EtcdApi> {
  return {
    put(request, call = {}) {
      if (!namesLogin(options, call) || !findInstance(request)) return api.put(request, call);
      const write = new InstanceWrite(api, options, call);
      return write.markPut(request).then((marked) => write.login.finish(api.put(marked, call)));
    },
    txn(request, call = {}) {
      if (!namesLogin(options, call) || !putsInstance(request)) return api.txn(request, call);
      const write = new InstanceWrite(api, options, call);
      return write.markTxn(request).then((marked) => write.login.finish(api.txn(marked, call)));
    },
  };
}

function findInstance({ key }: PutRequest) {
  for (let at = 0; at < REGISTRY_PREFIX.length; at++)
    if (key[at] !== REGISTRY_PREFIX.charCodeAt(at)) return undefined;
  return key.length > KEY_BYTES_MAX ? undefined : instanceOfKey(utf8Text(key));
}

function putsInstance({ success, failure }: TxnRequest): boolean {
  const matches = (op: RequestOp) =>
    op.type === 'put' ? findInstance(op.put) : op.type === 'txn' && putsInstance(op.txn);
  return success.some(matches) || failure.some(matches);
}

/** The login of one request that writes instances. */
export class RequestLogin {
  readonly #options: LoginOptions;
  readonly #call: EtcdCallOptions;
  /** These logins are recorded once the store has shown that the request is permitted. */
  readonly #unconfirmed: Parameters<LoginOptions['noteLogin']>[] = [];

  constructor(options: LoginOptions, call: EtcdCallOptions) {
    this.#options = options;
    this.#call = call;
  }

  /** Resolves with `undefined` if the request has no login. `isLeased` is false for a permanent instance. */
  identify(isLeased: boolean): Promise<RegisteringLogin | undefined> {
    return this.#options.registrants.identify(this.#call, isLeased);
  }

  /** Call this before the login registers the instance under `key`, and pass the write to `finish`. */
  async record(service: ServiceId, key: Uint8Array, registrant: RegisteringLogin): Promise<void> {
    const { registrants, noteLogin } = this.#options;
    // The record comes first if it can, because a write may take effect although its call fails.
    if (registrants.mayWrite(registrant, key)) await noteLogin(service, registrant);
    else this.#unconfirmed.push([service, registrant]);
  }

  async finish<Result>(written: Promise<Result>): Promise<Result> {
    const result = await written;
    for (const args of this.#unconfirmed.splice(0)) await this.#options.noteLogin(...args);
    return result;
  }
}

/** One request that writes instances directly. */
class InstanceWrite {
  readonly login: RequestLogin;
  readonly #api: EtcdApi;
  readonly #call: EtcdCallOptions;

  constructor(api: EtcdApi, options: LoginOptions, call: EtcdCallOptions) {
    this.login = new RequestLogin(options, call);
    this.#api = api;
    this.#call = call;
  }

  async markTxn(txn: TxnRequest): Promise<TxnRequest> {
    return { ...txn, success: await this.#markAll(txn.success), failure: await this.#markAll(txn.failure) };
  }

  async markPut(put: PutRequest): Promise<PutRequest> {
    const { key, value } = put;
    const name = findInstance(put);
    if (!name || !value) return put;

    const registrant = await this.login.identify(Boolean(put.lease));
    const stored = registrant && decodeStored(value);
    if (!registrant || !stored) return put;

    const amended = await this.#findAmended(put, stored);
    if (!amended) await this.login.record({ ns: name.namespace, service: name.service }, key, registrant);

    const loginId = amended ? amended.loginId : toLoginId(registrant);
    return loginId === stored.loginId
      ? put
      : { ...put, value: withMembers(value, { loginId }, findAuthor(value)) };
  }

  async #markAll(operations: readonly RequestOp[]): Promise<RequestOp[]> {
    const marked: RequestOp[] = [];
    for (const op of operations) {
      if (op.type === 'put') marked.push({ ...op, put: await this.markPut(op.put) });
      else if (op.type === 'txn') marked.push({ ...op, txn: await this.markTxn(op.txn) });
      else marked.push(op);
    }
    return marked;
  }

  /** Returns the present document if the put keeps its lease and its address, as an override or a verdict does. Its login then stays. */
  async #findAmended({ key, ignoreLease }: PutRequest, stored: StoredInstance) {
    if (!ignoreLease) return undefined;

    const read = await unless('PERMISSION_DENIED', this.#api.range({ key }, this.#call));
    const present = read?.kvs[0] && decodeStored(read.kvs[0].value);
    return isAt(stored, present) ? present : undefined;
  }
}

/** Writes into each instance's document which login has registered it. It is a layer around `EtcdApi`, so that direct writes are covered. */
import { utf8Text } from '@muster/base';
import { unless } from '@muster/contract';
import type { CallOptions, EtcdApi, PutRequest, RequestOp, TxnRequest } from '@muster/kv';
import {
  decodeStored,
  instanceOfKey,
  REGISTRY_PREFIX,
  type StoredInstance,
  withMembers,
} from '@muster/services';
import { findAuthor, isAt } from '../store/instances.ts';
import { type Registrants, type Revocations, toLoginId } from './revocations.ts';

/** The key of an instance that callers can find is shorter than this. */
const KEY_BYTES_MAX = 512;

type Layer = {
  readonly api: EtcdApi;
  readonly registrants: Registrants;
  readonly noteLogin: Revocations['noteLogin'];
};

/** Returns the writes that set the `loginId` of an instance, whatever its writer claims. */
export function writeLoginIds(
  api: EtcdApi,
  { registrants, noteLogin }: Omit<Layer, 'api'>,
): Partial<EtcdApi> {
  const layer: Layer = { api, registrants, noteLogin };
  const isCovered = (call: CallOptions) => !call.internal && registrants.covers(call);
  return {
    put(request, call = {}) {
      if (!isCovered(call) || !findInstance(request)) return api.put(request, call);
      const write = new InstanceWrite(layer, call);
      return write.markPut(request).then((marked) => write.finish(api.put(marked, call)));
    },
    txn(request, call = {}) {
      if (!isCovered(call) || !putsInstance(request)) return api.txn(request, call);
      const write = new InstanceWrite(layer, call);
      return write.markTxn(request).then((marked) => write.finish(api.txn(marked, call)));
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

/** One request that writes instances. */
class InstanceWrite {
  readonly #layer: Layer;
  readonly #call: CallOptions;
  /** These logins are recorded once the store has shown that the request is permitted. */
  readonly #unconfirmed: Parameters<Layer['noteLogin']>[] = [];

  constructor(layer: Layer, call: CallOptions) {
    this.#layer = layer;
    this.#call = call;
  }

  async markTxn(txn: TxnRequest): Promise<TxnRequest> {
    return { ...txn, success: await this.#markAll(txn.success), failure: await this.#markAll(txn.failure) };
  }

  async markPut(put: PutRequest): Promise<PutRequest> {
    const { registrants, noteLogin } = this.#layer;
    const { key, value } = put;
    const name = findInstance(put);
    if (!name || !value) return put;

    const registrant = await registrants.identify(this.#call, Boolean(put.lease));
    const stored = registrant && decodeStored(value);
    if (!registrant || !stored) return put;

    const amended = await this.#findAmended(put, stored);
    if (!amended) {
      const service = { ns: name.namespace, service: name.service };
      // The record comes first if it can, because a write may take effect although its call fails.
      if (registrants.mayWrite(registrant, key)) await noteLogin(service, registrant);
      else this.#unconfirmed.push([service, registrant]);
    }

    const loginId = amended ? amended.loginId : toLoginId(registrant);
    return loginId === stored.loginId
      ? put
      : { ...put, value: withMembers(value, { loginId }, findAuthor(value)) };
  }

  async finish<Result>(written: Promise<Result>): Promise<Result> {
    const result = await written;
    for (const [service, registrant] of this.#unconfirmed) await this.#layer.noteLogin(service, registrant);
    return result;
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

    const read = await unless('PERMISSION_DENIED', this.#layer.api.range({ key }, this.#call));
    const present = read?.kvs[0] && decodeStored(read.kvs[0].value);
    return isAt(stored, present) ? present : undefined;
  }
}

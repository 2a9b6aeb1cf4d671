/** Generates every kind of call on a few keys, in the form that the history records. */
import { type Prng, prefixEnd, utf8, utf8Text } from '@muster/base';
import type { EtcdApi, KeyValue, KeyWrite } from '@muster/kv';
import { performLeaseTxn } from '../../../../packages/store-access/src/index.ts';
import { type Call, compareOf, seenIn } from '../../../suites/model/ask.ts';
import type { Action, Answer, Compare, Seen } from '../../../suites/model/history.ts';

export type RegisterCall = Call & {
  /** Overrides how the call is sent. */
  readonly invoke?: (api: EtcdApi) => Promise<Answer>;
  /** The revision that it reads. */
  readonly asOf?: number;
};

const PREFIX = utf8('r');
/** A lease id that is never granted. */
const NO_LEASE = 1n;
const NO_LOG = { debug() {}, info() {}, warn() {} };

export class RegisterCalls {
  readonly #keys: readonly string[];
  /** What clients saw last: a condition that may hold. */
  readonly #seen = new Map<string, Seen>();
  #values = 0;

  constructor(keys: number) {
    this.#keys = Array.from({ length: keys }, (_, i) => `r${i}`);
  }

  next(prng: Prng): RegisterCall {
    const key = prng.pick(this.#keys);
    const dice = prng.int(1, 100);
    if (dice <= 25)
      return { success: [{ type: 'get', key }], ...(prng.chance(0.15) && { serializable: true }) };
    if (dice <= 35) return this.readAll();
    if (dice <= 60) return { success: [this.#put(key, prng)] };
    if (dice <= 67) return { success: [{ type: 'delete', key }] };
    if (dice <= 71) return this.#deleteRange(prng);
    if (dice <= 75) return this.#failing(prng);
    if (dice <= 83) return this.#act(key, prng);
    return this.#conditional(key, prng);
  }

  write(prng: Prng): RegisterCall {
    return { success: [this.#put(prng.pick(this.#keys), prng)] };
  }

  readAll(): RegisterCall {
    const invoke = async (api: EtcdApi) => {
      const { header, kvs } = await api.range({ key: PREFIX, rangeEnd: prefixEnd(PREFIX) });
      return this.answerOf(kvs, header.revision as number);
    };
    return { success: this.#keys.map((key) => ({ type: 'get', key })), invoke };
  }

  /** A read at an old revision is recorded like a serializable read at a lagging member. */
  readOld(revision: number): RegisterCall {
    const invoke = async (api: EtcdApi) => {
      const { kvs } = await api.range({ key: PREFIX, rangeEnd: prefixEnd(PREFIX), revision });
      return this.answerOf(kvs, revision);
    };
    return { ...this.readAll(), serializable: true, invoke, asOf: revision };
  }

  /** What a read of all keys says of each. */
  answerOf(kvs: readonly KeyValue[], revision: number): Answer {
    const found = Map.groupBy(kvs, (kv) => utf8Text(kv.key));
    const results = this.#keys.map((key) => ({ type: 'get' as const, seen: seenIn(found.get(key) ?? []) }));
    return { revision, results };
  }

  learn({ success, failure = [] }: Call, { succeeded, results }: Answer): void {
    for (const [i, { key }] of (succeeded === false ? failure : success).entries()) {
      const result = results[i];
      if (result?.type === 'get') this.#seen.set(key, result.seen);
      else if (result?.type === 'delete') this.#seen.delete(key);
    }
  }

  /** Mostly a value of its own, so that whoever reads it knows which write it saw; sometimes what is there already. */
  #put(key: string, prng: Prng): Action {
    const seen = this.#seen.get(key);
    return { type: 'put', key, value: seen && prng.chance(0.1) ? seen.value : `v${++this.#values}` };
  }

  /** Deletes a range of keys. Its end is exclusive. */
  #deleteRange(prng: Prng): RegisterCall {
    const first = prng.int(0, this.#keys.length - 1);
    const end = prng.int(first + 1, this.#keys.length);
    const keys = this.#keys.slice(first, end);
    const invoke = async (api: EtcdApi): Promise<Answer> => {
      const request = { key: utf8(`r${first}`), rangeEnd: utf8(`r${end}`), prevKv: true };
      const { header, prevKvs = [] } = await api.deleteRange(request);
      const gone = new Set(prevKvs.map((kv) => utf8Text(kv.key)));
      const results = keys.map((key) => ({ type: 'delete' as const, deleted: gone.has(key) ? 1 : 0 }));
      return { revision: header.revision as number, results };
    };
    return { success: keys.map((key) => ({ type: 'delete', key })), invoke };
  }

  /** Its last write is refused, so none of it may ever be seen. */
  #failing(prng: Prng): RegisterCall {
    const put = { key: utf8(prng.pick(this.#keys)), value: utf8('never written') };
    const refused = { key: utf8('refused'), value: put.value, lease: NO_LEASE };
    const invoke = async (api: EtcdApi): Promise<Answer> => {
      const success = [put, refused].map((each) => ({ type: 'put' as const, put: each }));
      const { header } = await api.txn({ compare: [], success, failure: [] });
      return { revision: header.revision as number, results: [] };
    };
    return { success: [], invoke };
  }

  /** A conditional write of one or two keys, as the registry makes it: in one entry, or else with a transaction. */
  #act(key: string, prng: Prng): RegisterCall {
    const keys = [...new Set([key, prng.pick(this.#keys)])];
    const compare = keys.map((each) => this.#compare(each, prng));
    const success = keys.map((each) => ({ type: 'put', key: each, value: `v${++this.#values}` }) as const);
    const writes = success.map(
      ({ key, value }): KeyWrite => ({ type: 'put', put: { key: utf8(key), value: utf8(value) } }),
    );
    const invoke = async (api: EtcdApi): Promise<Answer> => {
      const act = { compare: compare.map(compareOf), writes };
      const { revision, succeeded } = await performLeaseTxn({ api, log: NO_LOG }, act, {});
      return { revision, succeeded, results: succeeded ? success.map(() => ({ type: 'put' })) : [] };
    };
    return { compare, success, failure: [], invoke };
  }

  #conditional(key: string, prng: Prng): RegisterCall {
    const other = prng.pick(this.#keys);
    const compare = [this.#compare(key, prng), ...(prng.chance(0.4) ? [this.#compare(other, prng)] : [])];
    const write: Action = prng.chance(0.8) ? this.#put(key, prng) : { type: 'delete', key };
    const success = [write];
    if (other !== key) success.push(prng.chance(0.6) ? this.#put(other, prng) : { type: 'get', key: other });
    return {
      compare,
      success,
      failure: [...new Set([key, other])].map((each) => ({ type: 'get', key: each })),
    };
  }

  #compare(key: string, prng: Prng): Compare {
    const seen = this.#seen.get(key);
    const targets = { mod: seen?.modRevision, create: seen?.createRevision, version: seen?.version };
    const target = prng.pick(['mod', 'create', 'version', 'value'] as const);
    const result = prng.pick(['equal', 'equal', 'equal', 'notEqual', 'less', 'greater'] as const);
    if (target === 'value') return { key, target, result: 'equal', operand: seen?.value ?? 'none' };
    return { key, target, result, operand: targets[target] ?? 0 };
  }
}

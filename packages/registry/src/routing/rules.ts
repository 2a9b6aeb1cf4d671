/** Reads and changes the rules of services and the lanes of namespaces, as a client may. */
import { conflictPauseMs, sleep, utf8 } from '@muster/base';
import {
  ifModRevision,
  isRefusal,
  KvError,
  type Lanes,
  type Rules,
  suggestGrantLine,
} from '@muster/contract';
import type { EtcdCallOptions, RequestOp } from '@muster/kv';
import { describeLanesOff, parseRules, type ServiceId, toLanesKey, toRulesKey } from '@muster/services';
import type { StoreContext } from '@muster/store-access';
import type { ServerSession } from '../election/session.ts';
import { CAS_ATTEMPTS, type Precondition } from '../store/conditions.ts';
import { checkAccess } from '../store/instances.ts';
import { ReadAccess } from '../store/read-access.ts';
import type { RoutingTable } from './routing-table.ts';
import { decodeRules, type RulesDocument } from './rules-document.ts';

const NO_RULES: RulesDocument = { routes: [] };

/** What a client adds to its change of the rules. */
export type RulesWrite = {
  readonly reason?: string | undefined;
  readonly precondition?: Precondition | undefined;
};

/** Replaces a document by what `change` makes of it, which keeps `affinity` unless it sets that. The server's own writes have no `write`. */
export async function updateRules(
  { api, clock, prng }: Pick<StoreContext, 'api' | 'clock' | 'prng'>,
  name: ServiceId,
  call: EtcdCallOptions,
  change: (before: RulesDocument) => RulesDocument,
  write?: RulesWrite,
) {
  const key = toRulesKey(name);
  try {
    for (let attempt = 0; attempt < CAS_ATTEMPTS; attempt++) {
      if (attempt > 0) await sleep(clock, conflictPauseMs(attempt - 1, prng));
      const { header, kvs } = await api.range({ key }, call);
      write?.precondition?.({ header, kv: kvs[0] });
      const before = kvs[0] ? decodeRules(kvs[0].value) : NO_RULES;
      const { routes, ...rest } = change(before ?? NO_RULES);
      const document = { routes, affinity: before?.affinity, ...rest };
      // A rollout adds a route and targets, which may pass the limits.
      parseRules({ routes });
      if (JSON.stringify(document) === JSON.stringify(before)) return { header, document, isChanged: false };
      const changedBy = write && {
        action: 'rules',
        replaces: kvs[0]?.modRevision ?? 0,
        reason: write.reason,
      };
      const success: RequestOp[] = [
        { type: 'put', put: { key, value: utf8(JSON.stringify({ ...document, changedBy })) } },
      ];
      const result = await api.txn(
        { compare: [ifModRevision(key, kvs[0]?.modRevision)], success, failure: [] },
        call,
      );
      if (result.succeeded) return { header: result.header, document, isChanged: true };
    }
  } catch (error) {
    explainRulesDenial(error, name);
  }
  throw new KvError('CONFLICT', { detail: 'the rules keep changing: try again' });
}

/** Throws the error, and adds to a denial the line of the access file that permits the service's rollouts. */
export function explainRulesDenial(error: unknown, { ns, service }: ServiceId): never {
  const needed = `changing rules needs the permission to read the service, and to read and write the key /muster/~rules/${ns}/${service}`;
  throw explainDenial(error, needed, `${suggestGrantLine('rollouts', ns, service)}, or with role: operator`);
}

function explainDenial(error: unknown, needed: string, line = 'role: operator'): unknown {
  if (KvError.from(error).code !== 'PERMISSION_DENIED') return error;
  return new KvError('PERMISSION_DENIED', { detail: `${needed}, which the access file gives with ${line}` });
}

/** Throws CONFLICT while a rollout owns the rules. */
export function refuseIfRunning({ rollout }: RulesDocument): void {
  if (rollout?.state !== 'running') return;
  throw new KvError('CONFLICT', {
    detail: `a rollout of ${rollout.version} is running: promote it or roll it back first`,
  });
}

export class RulesStore {
  readonly #context: StoreContext;
  readonly #session: ServerSession;
  readonly #table: RoutingTable;

  constructor(context: StoreContext, session: ServerSession, table: RoutingTable) {
    this.#context = context;
    this.#session = session;
    this.#table = table;
  }

  /** Reads the rules and the rollout, for which the permission to read the service suffices. */
  async read(name: ServiceId, call: EtcdCallOptions) {
    await checkAccess(this.#context.api, { ...name, serializable: true }, call);
    const { header, value, modRevision } = await this.#readKey(toRulesKey(name), call);
    return { header, modRevision, document: (value && decodeRules(value)) ?? this.#keepValid(name, value) };
  }

  /** Replaces the rules. Rejects with a `FieldError` if `parseRules` does, and with CONFLICT while a rollout is running. */
  async put(name: ServiceId, rules: Rules, call: EtcdCallOptions, write: RulesWrite = {}) {
    const result = parseRules(rules);
    const change = (before: RulesDocument) => {
      refuseIfRunning(before);
      return { affinity: undefined, ...result, rollout: before.rollout };
    };
    const { header } = await updateRules(this.#context, name, call, change, write);
    return { header, result };
  }

  /** `result` is a `Lanes`, with the services that the client may read. */
  async listLanes(ns: string, call: EtcdCallOptions) {
    const access = await ReadAccess.check(this.#context, { ns, service: '*' }, call);
    const allowed = await this.allowsLanes(ns, call);
    const all = this.#table.list({ ns, service: '*' }).flatMap(({ lanes }) => lanes);
    const readable = await access.filter(all.map(({ service }) => service));
    const result: Lanes = { allowed, instances: all.filter(({ service }) => readable.has(service)) };
    return { header: access.header, result };
  }

  /** Forbidding lanes leaves their instances registered, but no call reaches them. */
  async putLanes(ns: string, allowed: boolean, call: EtcdCallOptions) {
    const { header } = await this.#context.api
      .put({ key: toLanesKey(ns), value: utf8(String(allowed)) }, call)
      .catch((error) => {
        throw explainDenial(error, `this needs the permission to write the key /muster/~lanes/${ns}`);
      });
    return { header, result: { allowed } };
  }

  async allowsLanes(ns: string, call: EtcdCallOptions): Promise<boolean> {
    return this.#table.allowsLanes((await this.#readKey(toLanesKey(ns), call)).value);
  }

  /** Rejects with PERMISSION_DENIED unless the namespace allows lanes. */
  async requireLanes(ns: string, call: EtcdCallOptions): Promise<void> {
    if (!(await this.allowsLanes(ns, call)))
      throw new KvError('PERMISSION_DENIED', { detail: describeLanesOff(ns) });
  }

  /** Callers keep the last valid rules if the key was overwritten with something else. */
  #keepValid(name: ServiceId, value: Uint8Array | undefined): RulesDocument {
    return (value && this.#table.getRules(name)) ?? NO_RULES;
  }

  /** A stand-alone gateway may have no user of its own. */
  async #readKey(key: Uint8Array, call: EtcdCallOptions) {
    const { header, kvs } = await this.#session
      .range({ key })
      .catch((error) => (isRefusal(error) ? this.#context.api.range({ key }, call) : Promise.reject(error)));
    return { header, value: kvs[0]?.value, modRevision: kvs[0]?.modRevision };
  }
}

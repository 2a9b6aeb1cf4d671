/** Names and logs the authors of changes. An interceptor around `EtcdApi` covers the keys that stand-alone gateways and other clients write. */
import { equalBytes, type Log, utf8, utf8Text } from '@muster/base';
import type { Compare, EtcdApi, EtcdCallOptions, RequestOp, TxnRequest, WithHeader } from '@muster/kv';
import {
  type Author,
  instanceOfKey,
  OVERRIDE_SUFFIX,
  parseRoutingKey,
  REGISTRY_PREFIX,
  withMembers,
} from '@muster/services';
import { findAuthor } from '../store/instances.ts';

export type AuditOptions = {
  readonly log: Log<'info'>;
  /** Resolves with the user who makes a call, or with `undefined` if there are no users or it cannot tell. */
  readonly identify: (call: EtcdCallOptions) => Promise<string | undefined>;
};

/** `action` completes the log's message. */
type Audited = { readonly action: string; readonly key: string; readonly author?: Author };

const KEY_BYTES_MAX = 512;
const REGISTRY = utf8(REGISTRY_PREFIX);
const ACTIONS = {
  register: 'declared an instance',
  override: 'changed an override',
  deregister: 'deregistered an instance',
  rules: 'changed traffic rules',
};

/** Names the authors of changes, and logs their changes. The registry's writer calls it, and `auditWrites` does for all other writes. */
export class Audit {
  readonly #options: AuditOptions;

  constructor(options: AuditOptions) {
    this.#options = options;
  }

  /** Returns the user and the address of a call. `claimed` is the author that the written document names already. */
  async describe(call: EtcdCallOptions, claimed?: Author): Promise<Pick<Author, 'user' | 'address'>> {
    const user = await this.#options.identify(call).catch(() => undefined);
    // A gateway in front of this member has seen the client's own address.
    return { user: user ?? claimed?.user, address: claimed?.address ?? findSource(call) };
  }

  /** Logs a change of the document under `key`, whose author has been described. */
  logChange(key: Uint8Array, author: Author, call: EtcdCallOptions, revision: number | undefined): void {
    this.#log({ action: ACTIONS[author.action], key: abridgeKey(key) }, author, call, { revision });
  }

  /** Logs a write that names no author. */
  async logWrite(audited: Audited, call: EtcdCallOptions, revision: number | undefined): Promise<void> {
    this.#log(audited, await this.describe(call), call, { revision });
  }

  #log(
    { action, key }: Audited,
    { user, address, reason }: Partial<Author>,
    call: EtcdCallOptions,
    more: object,
  ) {
    // Any client can claim an address as a gateway does, so the line also says where the write came from.
    const source = findSource(call);
    const via = address === source ? undefined : source;
    this.#options.log.info({ user, address, via, key, reason, ...more }, `an operator ${action}`);
  }
}

/** Returns the writes that fill in the `changedBy` of a document, and log a line for each change by an operator. */
export function auditWrites(api: EtcdApi, options: AuditOptions): Partial<EtcdApi> {
  const audit = new Audit(options);
  const logWhenDone = async <Result extends WithHeader<{ readonly deleted?: number }>>(
    audited: Audited,
    call: EtcdCallOptions,
    done: Promise<Result>,
  ) => {
    const result = await done;
    if (result.deleted !== 0) await audit.logWrite(audited, call, result.header.revision);
    return result;
  };
  const auditTxn = async (audited: Audited, request: TxnRequest, call: EtcdCallOptions) => {
    const [first, ...rest] = request.success as [RequestOp, ...RequestOp[]];
    const author = audited.author && { ...audited.author, ...(await audit.describe(call, audited.author)) };
    const signed =
      author && first.type === 'put'
        ? { ...first, put: { ...first.put, value: withMembers(first.put.value as Uint8Array, {}, author) } }
        : first;
    const result = await api.txn({ ...request, success: [signed, ...rest] }, call);
    const [response] = result.responses;
    const isIdle = response?.type === 'deleteRange' && response.deleteRange.deleted === 0;
    if (!result.succeeded || isIdle) return result;

    const { revision } = result.header;
    if (author && first.type === 'put') audit.logChange(first.put.key, author, call, revision);
    else await audit.logWrite(audited, call, revision);
    return result;
  };
  return {
    put(request, call = {}) {
      const audited = findAudited(request, call);
      return audited ? logWhenDone(audited, call, api.put(request, call)) : api.put(request, call);
    },
    deleteRange(request, call = {}) {
      const audited = findAudited(request, call);
      const done = api.deleteRange(request, call);
      return audited ? logWhenDone(audited, call, done) : done;
    },
    txn(request, call = {}) {
      // Muster's own transactions begin with the operation that matters.
      const [op] = request.success;
      const target = op?.type === 'put' ? op.put : op?.type === 'deleteRange' ? op.deleteRange : undefined;
      const audited = target && findAudited(target, call, request.compare);
      return audited ? auditTxn(audited, request, call) : api.txn(request, call);
    },
  };
}

const abridgeKey = (key: Uint8Array) => utf8Text(key.subarray(0, KEY_BYTES_MAX));
const findSource = ({ source }: EtcdCallOptions) => source?.replace(/^::ffff:(?=.*\.)/, '');

function startsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  for (let at = 0; at < prefix.length; at++) if (key[at] !== prefix[at]) return false;
  return true;
}

function findAudited(
  target: { readonly key: Uint8Array; readonly value?: Uint8Array | undefined },
  call: EtcdCallOptions,
  [first]: readonly Compare[] = [],
): Audited | undefined {
  if (call.internal || !startsWith(target.key, REGISTRY)) return undefined;
  const key = abridgeKey(target.key);
  if (key.endsWith(OVERRIDE_SUFFIX) && !instanceOfKey(key)) return { action: ACTIONS.override, key };
  const { kind } = parseRoutingKey(key) ?? {};
  if (kind === 'lanes') return { action: 'changed whether lanes are allowed', key };
  const author = target.value && findAuthor(target.value);
  // A copy of another store's document keeps the author that it has.
  const isNew = author && first?.target === 'mod' && equalBytes(first.key, target.key);
  if (isNew) return { action: ACTIONS[author.action], key, author };
  return kind === 'rules' ? { action: ACTIONS.rules, key } : undefined;
}

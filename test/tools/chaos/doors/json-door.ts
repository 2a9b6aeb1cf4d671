/** etcd's JSON under `/v3`, as curl would. */
import { KvError } from '@muster/contract';
import { type Call, plain } from '../../../suites/model/ask.ts';
import type { Action, Answer, Compare, Seen } from '../../../suites/model/history.ts';
import { base64, fromBase64 } from '../../../support/etcd-json.ts';
import { type Door, Http, isWithoutEffect, type Outcome } from './door.ts';

type Kv = {
  readonly value?: string;
  readonly mod_revision: string;
  readonly create_revision: string;
  readonly version: string;
};
type Range = { readonly kvs?: readonly Kv[] };
type Deleted = { readonly deleted?: string };
type Header = { readonly header: { readonly revision: string } };
type TxnAnswer = Header & {
  readonly succeeded?: boolean;
  readonly responses?: readonly {
    readonly response_range?: Range;
    readonly response_delete_range?: Deleted;
  }[];
};

const TARGETS = { value: 'VALUE', mod: 'MOD', create: 'CREATE', version: 'VERSION', lease: 'LEASE' } as const;
const RESULTS = { equal: 'EQUAL', notEqual: 'NOT_EQUAL', less: 'LESS', greater: 'GREATER' } as const;
const OPERANDS = {
  value: 'value',
  mod: 'mod_revision',
  create: 'create_revision',
  version: 'version',
  lease: 'lease',
} as const;

export class JsonDoor implements Door {
  readonly name = 'json';
  readonly #http = new Http();
  readonly #url: string;

  constructor(url: string) {
    this.#url = url;
  }

  async execute(call: Call): Promise<Outcome> {
    const action = plain(call);
    const answer = action
      ? await this.#ask(...plainRequest(action, call.serializable === true))
      : await this.#ask('/v3/kv/txn', txnRequest(call));
    if (typeof answer === 'string') return answer;
    return action ? plainAnswer(action, answer) : txnAnswer(call, answer as TxnAnswer);
  }

  close(): Promise<void> {
    return this.#http.close();
  }

  async #ask(path: string, body: object): Promise<Header | 'refused' | 'unknown'> {
    const answer = await this.#http.ask(`${this.#url}${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    if (typeof answer === 'string') return answer;
    if (answer.status === 200) return JSON.parse(answer.text) as Header;
    return isWithoutEffect(errorOf(answer.text)) ? 'refused' : 'unknown';
  }
}

function errorOf(body: string): string | undefined {
  try {
    return KvError.fromText((JSON.parse(body) as { message?: string }).message ?? '')?.code;
  } catch {
    return undefined;
  }
}

function plainRequest(action: Action, serializable: boolean): [string, object] {
  const key = base64(action.key);
  if (action.type === 'get') return ['/v3/kv/range', { key, ...(serializable && { serializable }) }];
  if (action.type === 'put') return ['/v3/kv/put', { key, value: base64(action.value) }];
  return ['/v3/kv/deleterange', { key }];
}

function plainAnswer(action: Action, answer: Header): Answer {
  const revision = Number(answer.header.revision);
  if (action.type === 'get') return { revision, results: [{ type: 'get', seen: seenIn(answer as Range) }] };
  if (action.type === 'put') return { revision, results: [{ type: 'put' }] };
  return { revision, results: [{ type: 'delete', deleted: Number((answer as Deleted).deleted ?? 0) }] };
}

function txnRequest({ compare = [], success, failure = [] }: Call): object {
  return { compare: compare.map(compareOf), success: success.map(opOf), failure: failure.map(opOf) };
}

function compareOf({ key, target, result, operand }: Compare): object {
  const value = target === 'value' ? base64(String(operand)) : String(operand);
  return { key: base64(key), target: TARGETS[target], result: RESULTS[result], [OPERANDS[target]]: value };
}

function opOf(action: Action): object {
  const key = base64(action.key);
  if (action.type === 'get') return { request_range: { key } };
  if (action.type === 'put') return { request_put: { key, value: base64(action.value) } };
  return { request_delete_range: { key } };
}

function txnAnswer({ success, failure = [] }: Call, answer: TxnAnswer): Answer {
  const succeeded = answer.succeeded === true;
  const actions = succeeded ? success : failure;
  const results = actions.map((action, i): Answer['results'][number] => {
    const response = answer.responses?.[i];
    if (action.type === 'get') return { type: 'get', seen: seenIn(response?.response_range ?? {}) };
    if (action.type === 'put') return { type: 'put' };
    return { type: 'delete', deleted: Number(response?.response_delete_range?.deleted ?? 0) };
  });
  return { revision: Number(answer.header.revision), succeeded, results };
}

function seenIn({ kvs = [] }: Range): Seen {
  const [kv] = kvs;
  return (
    kv && {
      value: fromBase64(kv.value ?? ''),
      modRevision: Number(kv.mod_revision),
      createRevision: Number(kv.create_revision),
      version: Number(kv.version),
    }
  );
}

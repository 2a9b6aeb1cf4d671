/** The gateway's REST under `/v1`: keys with conditions in headers, and its transactions. */
import type { EntryResource, TxnResultResource } from '@muster/contract';
import { type Call, plain } from '../../../suites/model/ask.ts';
import type { Action, Answer, Compare, Seen } from '../../../suites/model/history.ts';
import { conditional, type Door, Http, type HttpAnswer, isWithoutEffect, type Outcome } from './door.ts';

const SIGNS = { equal: '=', notEqual: '!=', less: '<', greater: '>' } as const;

export class RestDoor implements Door {
  readonly name = 'rest';
  readonly #http = new Http();
  readonly #url: string;

  constructor(url: string) {
    this.#url = url;
  }

  async execute(call: Call): Promise<Outcome> {
    const action = plain(call);
    if (action) return this.#one(action, {}, call.serializable === true);
    const [compare, only] = conditional(call) ?? [];
    const condition = compare && conditionOf(compare);
    if (condition && only && only.type !== 'get') return this.#one(only, condition, false);
    return this.#txn(call);
  }

  close(): Promise<void> {
    return this.#http.close();
  }

  async #one(action: Action, headers: Record<string, string>, serializable: boolean): Promise<Outcome> {
    const query = new URLSearchParams({
      key: action.key,
      ...(serializable && { consistency: 'serializable' }),
    });
    const answer = await this.#http.ask(`${this.#url}/v1/kv?${query}`, {
      method: action.type === 'get' ? 'GET' : action.type === 'put' ? 'PUT' : 'DELETE',
      headers: { accept: 'application/json', ...headers },
      ...(action.type === 'put' && { body: action.value }),
    });
    if (typeof answer === 'string') return answer;
    const hasCondition = Object.keys(headers).length > 0;
    const done = (result: Answer['results'][number], revision: number): Answer => ({
      revision,
      ...(hasCondition && { succeeded: true }),
      results: [result],
    });
    if (answer.status === 404 && hasKeyRevision(answer)) {
      const result = action.type === 'get' ? { type: 'get' as const, seen: undefined } : NOTHING_DELETED;
      return done(result, revisionOf(answer));
    }
    if (answer.status === 412) return { revision: revisionOf(answer), succeeded: false, results: [] };
    if (answer.status >= 300) return failed(answer);
    if (action.type === 'get') {
      const seen = seenIn(JSON.parse(answer.text) as EntryResource);
      return done({ type: 'get', seen }, Number(answer.headers['x-store-revision']));
    }
    const body = JSON.parse(answer.text) as { revision: number; deleted?: number };
    return done(
      action.type === 'put' ? { type: 'put' } : { type: 'delete', deleted: body.deleted ?? 0 },
      body.revision,
    );
  }

  async #txn({ compare = [], success, failure = [] }: Call): Promise<Outcome> {
    const body = { if: compare.map(compareOf), then: success.map(opOf), else: failure.map(opOf) };
    const answer = await this.#http.ask(`${this.#url}/v1/txn`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', accept: 'application/json' },
      body: JSON.stringify(body),
    });
    if (typeof answer === 'string') return answer;
    if (answer.status !== 200) return failed(answer);
    return txnAnswerOf(JSON.parse(answer.text) as TxnResultResource, success, failure);
  }
}

const NOTHING_DELETED = { type: 'delete', deleted: 0 } as const;

/** Only what the store said of a key: not a path that is unknown. */
function hasKeyRevision({ text }: HttpAnswer): boolean {
  return (JSON.parse(text) as { code?: string }).code === 'KEY_NOT_FOUND';
}

function revisionOf({ text }: HttpAnswer): number {
  return (JSON.parse(text) as { revision: number }).revision;
}

function failed({ text }: HttpAnswer): Outcome {
  const code = (() => {
    try {
      return (JSON.parse(text) as { code?: string }).code;
    } catch {
      return undefined;
    }
  })();
  return isWithoutEffect(code) ? 'refused' : 'unknown';
}

/** Headers that say the same, where there are any. */
function conditionOf({ target, result, operand }: Compare): Record<string, string> | undefined {
  if (target === 'mod' && result === 'equal' && operand !== 0) return { 'if-match': `"${operand}"` };
  if (target === 'version' && result === 'equal' && operand === 0) return { 'if-none-match': '*' };
  return target === 'version' && result === 'greater' && operand === 0 ? { 'if-match': '*' } : undefined;
}

function compareOf({ key, target, result, operand }: Compare): object {
  const op = SIGNS[result];
  if (target === 'value') return { key, op, value: String(operand) };
  const name = { mod: 'modRevision', create: 'createRevision', version: 'version', lease: 'lease' }[target];
  return { key, op, [name]: operand };
}

function opOf(action: Action): object {
  const { key } = action;
  if (action.type === 'get') return { get: { key } };
  return action.type === 'put' ? { put: { key, value: action.value } } : { delete: { key } };
}

type TxnLike = {
  readonly succeeded: boolean;
  readonly revision: number;
  readonly results: readonly {
    readonly get?: { readonly items: readonly EntryResource[] };
    readonly delete?: { readonly deleted: number };
  }[];
};

export function txnAnswerOf(answer: TxnLike, success: readonly Action[], failure: readonly Action[]): Answer {
  const { succeeded, revision } = answer;
  const results = (succeeded ? success : failure).map((action, i): Answer['results'][number] => {
    const result = answer.results[i];
    if (action.type === 'put') return { type: 'put' };
    if (action.type === 'delete') return { type: 'delete', deleted: result?.delete?.deleted ?? 0 };
    const entry = result?.get?.items[0];
    return { type: 'get', seen: entry && seenIn(entry) };
  });
  return { revision, succeeded, results };
}

function seenIn({ value, modRevision, createRevision, version }: EntryResource): Seen {
  return { value: value ?? '', modRevision, createRevision, version };
}

/** The SDK, with all members as endpoints: what it repeats by itself must not show in a history. */
import { type Client, connect, MusterError, type Txn } from '@muster/sdk';
import { type Call, plain } from '../../../suites/model/ask.ts';
import type { Action, Compare } from '../../../suites/model/history.ts';
import { CALL_TIMEOUT_MS, conditional, type Door, isRead, type Outcome } from './door.ts';
import { txnAnswerOf } from './rest-door.ts';

const SIGNS = { equal: '=', notEqual: '!=', less: '<', greater: '>' } as const;
const OPTIONS = { timeout: CALL_TIMEOUT_MS };

export class SdkDoor implements Door {
  readonly name = 'sdk';
  readonly #client: Client;

  constructor(endpoints: readonly string[]) {
    this.#client = connect({ endpoints, clientName: 'chaos' });
  }

  async execute(call: Call): Promise<Outcome> {
    try {
      return await this.#ask(call);
    } catch (thrown) {
      if (!(thrown instanceof MusterError)) throw thrown;
      const error = thrown;
      if (error.code === 'PRECONDITION_FAILED' && !error.ambiguous) {
        const revision = Number(error.problem?.revision);
        return { revision, succeeded: false, results: [] };
      }
      // It promises to say so when a write may have been carried out.
      return error.ambiguous || isRead(call) || error.code === 'BAD_RESPONSE' ? 'unknown' : 'refused';
    }
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  async #ask(call: Call): Promise<Outcome> {
    const put = plain(call);
    if (put?.type === 'put') {
      const { revision } = await this.#client.kv.put(put.key, put.value, OPTIONS);
      return { revision, results: [{ type: 'put' }] };
    }
    const [compare, action] = conditional(call) ?? [];
    const condition = compare && conditionOf(compare);
    if (condition && action?.type === 'put') {
      const { revision } = await this.#client.kv.put(action.key, action.value, { ...OPTIONS, ...condition });
      return { revision, succeeded: true, results: [{ type: 'put' }] };
    }
    // Reads and deletions as transactions: alone, they do not say at which revision they were answered.
    const { success, failure = [] } = call;
    const txn = { if: (call.compare ?? []).map(compareOf), then: success.map(opOf), else: failure.map(opOf) };
    const result = await this.#client.kv.txn(txn as Txn, OPTIONS);
    return txnAnswerOf(textOf(result), success, failure);
  }
}

function conditionOf({
  target,
  result,
  operand,
}: Compare): { ifAbsent: true } | { ifRevision: number } | undefined {
  if (target === 'mod' && result === 'equal' && operand !== 0) return { ifRevision: Number(operand) };
  return target === 'version' && result === 'equal' && operand === 0 ? { ifAbsent: true } : undefined;
}

function compareOf({ key, target, result, operand }: Compare): object {
  const op = SIGNS[result];
  const name = {
    value: 'value',
    mod: 'modRevision',
    create: 'createRevision',
    version: 'version',
    lease: 'lease',
  };
  return { key, op, [name[target]]: operand };
}

function opOf(action: Action): object {
  const { key } = action;
  if (action.type === 'get') return { get: { key } };
  return action.type === 'put' ? { put: { key, value: action.value } } : { delete: { key } };
}

type TxnResult = Awaited<ReturnType<Client['kv']['txn']>>;

/** Values of transactions come as text or bytes. */
function textOf({ succeeded, revision, results }: TxnResult): Parameters<typeof txnAnswerOf>[0] {
  return {
    succeeded,
    revision,
    results: results.map((result) => ({
      ...(result.get && {
        get: { items: result.get.items.map((item) => ({ ...item, value: String(item.value) })) },
      }),
      ...(result.delete && { delete: { deleted: result.delete.deleted } }),
    })),
  };
}

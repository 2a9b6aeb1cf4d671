/** Histories that are right by the way they come about, and small changes that may make them wrong. */
import { type Prng, utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { ask, type Call, seenIn } from '../model/ask.ts';
import { EtcdModel } from '../model/etcd-model.ts';
import type { Action, Answer, Compare, Operation, Seen } from '../model/history.ts';

export type Shape = {
  readonly operations: number;
  readonly clients: number;
  readonly keys: number;
  /** Of all operations. */
  readonly unanswered: number;
  readonly serializable: number;
  /** Few distinct values make it hard to tell who wrote what. */
  readonly values: number;
};

type Planned = { readonly operation: Operation; readonly at: number };

/** Clients ask at random times, and the model of etcd takes each operation at a random moment of its call. */
export async function randomHistory(prng: Prng, shape: Shape): Promise<Operation[]> {
  const model = new EtcdModel(new ManualClock());
  const planned: Planned[] = [];
  const free = Array.from({ length: shape.clients }, () => prng.int(0, 10));
  for (let i = 0; i < shape.operations; i++) {
    const client = free.indexOf(Math.min(...free));
    const call = free[client] as number;
    const end = call + prng.int(0, 20);
    free[client] = end + prng.int(1, 5);
    planned.push(plan({ ...randomCall(prng, shape), client, call, return: end }, prng, shape));
  }
  const history: Operation[] = [];
  for (const { operation, at } of planned.toSorted((a, b) => a.at - b.at)) {
    if (at === Number.POSITIVE_INFINITY) history.push(operation);
    else {
      const answer = operation.serializable
        ? await askOldState(model, operation, prng)
        : await ask(model, operation);
      const lost = at > operation.return || prng.chance(shape.unanswered);
      history.push(lost ? operation : { ...operation, answer });
    }
  }
  return history.toSorted((a, b) => a.call - b.call);
}

/** Some take effect after whoever asked has given up, and some never. */
function plan(operation: Operation, prng: Prng, { unanswered }: Shape): Planned {
  const { call, return: end } = operation;
  if (!prng.chance(unanswered)) return { operation, at: call + prng.float() * (end - call) };
  return { operation, at: prng.chance(0.5) ? end + prng.int(1, 100) : Number.POSITIVE_INFINITY };
}

async function askOldState(model: EtcdModel, { success }: Call, prng: Prng): Promise<Answer> {
  const revision = Math.max(1, model.revision - prng.int(0, 3));
  const results = await Promise.all(
    success.map(async ({ key }) => {
      const { kvs } = await model.range({ key: utf8(key), revision });
      return { type: 'get' as const, seen: seenIn(kvs) };
    }),
  );
  return { revision, results };
}

function randomCall(prng: Prng, shape: Shape): Call {
  const keys = Array.from({ length: shape.keys }, (_, i) => `k${i}`);
  const dice = prng.float();
  const [key, other] = prng.shuffle(keys) as [string, string | undefined];
  const get: Action = { type: 'get', key };
  const write: Action = prng.chance(0.8)
    ? { type: 'put', key, value: `v${prng.int(1, shape.values)}` }
    : { type: 'delete', key };
  if (prng.chance(shape.serializable)) return { success: [get], serializable: true };
  if (dice < 0.35) return { success: [get] };
  if (dice < 0.7) return { success: [write] };
  const second: Action[] =
    other && prng.chance(0.3)
      ? [prng.chance(0.5) ? { type: 'get', key: other } : { ...write, key: other }]
      : [];
  if (dice < 0.75) return { success: [write, ...second] };
  return {
    compare: [randomCompare(prng, key, shape)],
    success: [write, ...second],
    ...(prng.chance(0.5) && { failure: [get] }),
  };
}

function randomCompare(prng: Prng, key: string, { values, operations }: Shape): Compare {
  const target = prng.pick(['value', 'value', 'version', 'mod', 'create'] as const);
  const operand = {
    value: `v${prng.int(1, values)}`,
    version: prng.int(0, 3),
    mod: prng.int(0, operations),
    create: prng.int(0, operations),
  }[target];
  return { key, target, result: prng.pick(['equal', 'equal', 'notEqual', 'less', 'greater']), operand };
}

/** The history with one answer that says something else. */
export function changed(history: readonly Operation[], prng: Prng): Operation[] {
  const answered = history.filter(({ answer }) => answer);
  if (answered.length === 0) return [...history];
  const chosen = prng.pick(answered);
  const answer = otherAnswer(chosen.answer as Answer, prng);
  return history.map((operation) => (operation === chosen ? { ...operation, answer } : operation));
}

function otherAnswer(answer: Answer, prng: Prng): Answer {
  const i = prng.int(0, answer.results.length - 1);
  const result = answer.results[i];
  if (!result || result.type === 'put' || prng.chance(0.2)) {
    return { ...answer, revision: Math.max(1, answer.revision + prng.pick([-2, -1, 1, 2])) };
  }
  if (result.type === 'delete') {
    return { ...answer, results: answer.results.with(i, { ...result, deleted: 1 - result.deleted }) };
  }
  return { ...answer, results: answer.results.with(i, { ...result, seen: otherSeen(result.seen, prng) }) };
}

function otherSeen(seen: Seen, prng: Prng): Seen {
  if (!seen) return { value: 'v1', modRevision: 2, createRevision: 2, version: 1 };
  const by = prng.pick([-1, 1]);
  return prng.pick([
    undefined,
    { ...seen, value: `v${prng.int(1, 3)}` },
    { ...seen, version: seen.version + by },
    { ...seen, modRevision: seen.modRevision + by },
    { ...seen, createRevision: seen.createRevision + by },
  ]);
}

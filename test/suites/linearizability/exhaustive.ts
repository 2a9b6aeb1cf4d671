/**
 * Linearizability by trying every order there is, one operation after the other, on a plain map. Made to be obviously
 * right and nothing else; good for half a dozen operations.
 */
import type { Compare, Operation, Seen } from '../model/history.ts';

type Store = { readonly keys: ReadonlyMap<string, NonNullable<Seen>>; readonly revision: number };

/** With `revisions` all of them have to be right, else those that are told mean nothing. */
export function isLinearizable(history: readonly Operation[], revisions: boolean): boolean {
  const numbers = history.flatMap(({ answer, compare = [] }) => [
    answer?.revision ?? 0,
    ...compare.map(({ operand }) => (typeof operand === 'number' ? operand : 0)),
  ]);
  const last = Math.max(1, ...numbers) + history.length;
  const from = (left: readonly Operation[], store: Store): boolean => {
    if (left.every(({ answer }) => !answer)) return true;
    return left.some((operation) => {
      const { serializable, call, answer } = operation;
      const others = left.filter((other) => other !== operation);
      const waits = others.some((other) => other.answer && other.return < call);
      if (waits && !serializable) return false;
      const { revision } = store;
      // Without an answer it may have had any revision that is left.
      const own = answer
        ? [answer.revision]
        : Array.from({ length: last - revision }, (_, i) => revision + i + 1);
      return (revisions ? own : [revision + 1]).some((at) =>
        [true, false].some((succeeded) => {
          const after = execute(operation, store, { at, succeeded, revisions });
          return after !== undefined && from(others, after);
        }),
      );
    });
  };
  return from(history, { keys: new Map(), revision: 1 });
}

type Way = { readonly at: number; readonly succeeded: boolean; readonly revisions: boolean };

function execute(operation: Operation, store: Store, { at, succeeded, revisions }: Way): Store | undefined {
  const { compare = [], success, failure = [], answer } = operation;
  if ((answer?.succeeded ?? succeeded) !== succeeded) return undefined;
  const truths = compare.map((one) => holds(one, store.keys.get(one.key), revisions));
  if (succeeded ? truths.includes(false) : !truths.some((truth) => truth !== true)) return undefined;
  const keys = new Map(store.keys);
  let wrote = false;
  for (const [i, action] of (succeeded ? success : failure).entries()) {
    const result = answer?.results[i];
    const is = keys.get(action.key);
    if (action.type === 'put') {
      keys.set(action.key, {
        value: action.value,
        modRevision: at,
        createRevision: is?.createRevision ?? at,
        version: (is?.version ?? 0) + 1,
      });
      wrote = true;
    } else if (action.type === 'delete') {
      if (result?.type === 'delete' && result.deleted !== (is ? 1 : 0)) return undefined;
      wrote = keys.delete(action.key) || wrote;
    } else if (result?.type === 'get' && !isSeen(result.seen, is, revisions)) return undefined;
  }
  if (!revisions) return { keys, revision: store.revision + 1 };
  if (at < store.revision || (wrote && at === store.revision)) return undefined;
  return { keys, revision: wrote || answer ? at : store.revision };
}

function isSeen(seen: Seen, is: Seen, revisions: boolean): boolean {
  if (!seen || !is) return seen === is;
  if (seen.value !== is.value || seen.version !== is.version) return false;
  return !revisions || (seen.modRevision === is.modRevision && seen.createRevision === is.createRevision);
}

/** Undefined where it depends on a revision that means nothing. */
function holds({ target, result, operand }: Compare, is: Seen, revisions: boolean): boolean | undefined {
  if (target === 'value' && !is) return false;
  const actual = {
    value: is?.value ?? '',
    mod: is?.modRevision ?? 0,
    create: is?.createRevision ?? 0,
    version: is?.version ?? 0,
    lease: 0,
  }[target];
  if (!revisions && is && (target === 'mod' || target === 'create') && Number(operand) > 1) return undefined;
  const order = actual === operand ? 0 : actual < operand ? -1 : 1;
  return { equal: order === 0, notEqual: order !== 0, less: order < 0, greater: order > 0 }[result];
}

/** Why a history cannot be ordered, for whoever has to find out. */
import type { Action, Operation, Seen } from '../model/history.ts';
import type { Found } from './search.ts';
import type { Steps } from './steps.ts';

/** The end of the longest order is told, and the first of what was in the way. */
const TOLD = 8;

export function explain({ order, state, stuck }: Found, { keys, texts }: Steps): string {
  const told = order.slice(-TOLD).map(({ whole }) => `  ${describe(whole)}`);
  const left = order.length - told.length;
  const there = keys.map((key, at) => {
    const cell = state.cells[at];
    if (!cell) return `${key} is not there`;
    return `${key} is ${texts[cell.value]}, version ${cell.version}, revision ${cell.mod ?? 'unknown'}`;
  });
  return [
    `no order agrees with all answers; the longest that does has ${order.length} operations:`,
    ...(left > 0 ? [`  ${left} operations`] : []),
    ...told,
    `then ${there.join('; ')}; and none of these can come next:`,
    ...stuck.slice(0, TOLD).map(({ whole }) => `  ${describe(whole)}`),
    ...(stuck.length > TOLD ? [`  and ${stuck.length - TOLD} more`] : []),
  ].join('\n');
}

/** One line: who, when, what, and the answer. */
export function describe(operation: Operation): string {
  const { client, call, compare = [], success, failure = [], answer, serializable, label } = operation;
  const conditions = compare.map(
    ({ key, target, result, operand }) => `${key}.${target} ${result} ${operand}`,
  );
  const when = answer ? `${call} to ${operation.return}` : `from ${call}`;
  const words = [`${label ?? `client ${client}`}, ${when}:`];
  if (conditions.length > 0) words.push(`if ${conditions.join(' and ')}`);
  if (serializable) words.push('serializable');
  if (!answer) {
    words.push(success.map((action) => asked(action)).join(', '));
    if (failure.length > 0) words.push('else', failure.map((action) => asked(action)).join(', '));
    return `${words.join(' ')}, never answered`;
  }
  if (compare.length > 0) words.push(answer.succeeded ? '(yes)' : '(no)');
  const actions = answer.succeeded === false ? failure : success;
  const results = actions.map((action, i) => {
    const result = answer.results[i];
    if (result?.type === 'get') return `${asked(action)} saw ${shown(result.seen)}`;
    return result?.type === 'delete' ? `${asked(action)} of ${result.deleted}` : asked(action);
  });
  return `${[...words, results.join(', ') || 'nothing'].join(' ')}, at revision ${answer.revision}`;
}

function asked(action: Action): string {
  return `${action.type} ${action.key}${action.type === 'put' ? `=${action.value}` : ''}`;
}

function shown(seen: Seen): string {
  return seen
    ? `${seen.value} (version ${seen.version}, revision ${seen.modRevision}, created ${seen.createRevision})`
    : 'nothing';
}

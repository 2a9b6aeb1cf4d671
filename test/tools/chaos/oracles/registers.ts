/**
 * Linearizability by revisions: every answer says at which revision of the store it was given, so the order of all
 * operations is there to be read, and need not be searched for. It must agree with what every answer saw, and with time.
 */
import type { Answer, Compare, Operation, Seen } from '../../../suites/model/history.ts';
import { eventsOf, type KnownRevisions } from './known-revisions.ts';

/** What is wrong, in words. */
export function checkRegisters(history: readonly Operation[], known: KnownRevisions): string[] {
  return [
    ...checkTime(history),
    ...checkWrites(history, known),
    ...history.flatMap((operation) => {
      const { answer } = operation;
      if (!answer || !known.isWholeUpTo(answer.revision)) return [];
      return checkAnswer(operation, answer, known).map((text) => `${text} in ${JSON.stringify(operation)}`);
    }),
  ];
}

/** What began after an answer comes after it; a write strictly. */
function checkTime(history: readonly Operation[]): string[] {
  const wrong: string[] = [];
  const answered = history.filter(({ answer }) => answer !== undefined);
  const returns = answered.toSorted((a, b) => a.return - b.return);
  let at = 0;
  let newest: Operation | undefined;
  for (const operation of answered.toSorted((a, b) => a.call - b.call)) {
    for (; (returns[at] as Operation).return < operation.call; at++) {
      const returned = returns[at] as Operation;
      if (revisionOf(returned) > revisionOf(newest)) newest = returned;
    }
    if (operation.serializable || !newest) continue;
    const least = revisionOf(newest) + (eventsOf(operation).length > 0 ? 1 : 0);
    if (revisionOf(operation) < least) {
      wrong.push(`stale: ${JSON.stringify(operation)} began after ${JSON.stringify(newest)} had returned`);
    }
  }
  return wrong;
}

function revisionOf(operation: Operation | undefined): number {
  return operation?.answer?.revision ?? 0;
}

/** Every write took effect once at most, and none that was refused. */
function checkWrites(history: readonly Operation[], known: KnownRevisions): string[] {
  const wrong: string[] = [];
  const asked = new Set<string>();
  for (const { success, failure = [] } of history) {
    for (const action of [...success, ...failure]) if (action.type === 'put') asked.add(action.value);
  }
  const written = new Map<string, number>();
  for (const revision of known.revisions) {
    for (const { type, key, value = '' } of known.eventsAt(revision)) {
      if (type !== 'put' || key.endsWith('/end')) continue;
      const before = written.get(value);
      if (before !== undefined) wrong.push(`${value} was written to ${key} at ${before} and at ${revision}`);
      if (!asked.has(value)) wrong.push(`${value} was written to ${key} at ${revision}, and was refused`);
      written.set(value, revision);
    }
  }
  return wrong;
}

function checkAnswer(operation: Operation, answer: Answer, known: KnownRevisions): string[] {
  const wrong: string[] = [];
  const { compare = [], success, failure = [] } = operation;
  const before = eventsOf(operation).length > 0 ? answer.revision - 1 : answer.revision;
  const holds = compare.every((one) => isTrue(one, known.at(one.key, before)));
  const succeeded = answer.succeeded ?? true;
  if (holds !== succeeded) wrong.push(`the comparison is ${holds} at ${before}`);
  for (const [i, action] of (succeeded ? success : failure).entries()) {
    const result = answer.results[i];
    const there = known.at(action.key, before);
    if (action.type === 'delete' && result?.type === 'delete' && result.deleted !== (there ? 1 : 0)) {
      wrong.push(`deleted ${result.deleted} where there was ${JSON.stringify(there)}`);
    }
    if (action.type === 'get' && result?.type === 'get' && !same(result.seen, there)) {
      wrong.push(`saw ${JSON.stringify(result.seen)} where there was ${JSON.stringify(there)}`);
    }
  }
  return wrong;
}

function same(a: Seen, b: Seen): boolean {
  if (!a || !b) return a === b;
  return (
    a.value === b.value &&
    a.modRevision === b.modRevision &&
    a.createRevision === b.createRevision &&
    a.version === b.version
  );
}

/** As etcd compares: a key that is not there has 0 for every number, and no value that anything compares with. */
function isTrue({ target, result, operand }: Compare, seen: Seen): boolean {
  if (target === 'value' && !seen) return false;
  const actual = {
    value: seen?.value ?? '',
    mod: seen?.modRevision ?? 0,
    create: seen?.createRevision ?? 0,
    version: seen?.version ?? 0,
    lease: 0,
  }[target];
  if (result === 'equal') return actual === operand;
  if (result === 'notEqual') return actual !== operand;
  return result === 'less' ? actual < operand : actual > operand;
}

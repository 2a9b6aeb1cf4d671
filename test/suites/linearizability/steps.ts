/** The operations of one group of keys, made ready for the search. */
import type { Action, Answer, Compare, Operation, Seen } from '../model/history.ts';
import { keysOf } from './groups.ts';
import type { Branch, Cell, Effect, KeyCompare, Tables } from './key-state.ts';

/** An operation with the stretch of time in which it took effect, by whichever clock the order goes. */
export type Timed = {
  /** As it was asked and answered; what is checked may be a part of it. */
  readonly whole: Operation;
  readonly operation: Operation;
  readonly call: number;
  readonly return: number;
  /** At which it was answered, or seen by others; undefined where that is unknown or not to be looked at. */
  readonly revision: number | undefined;
  /** Of unknown outcome, and nobody is known to have seen an effect. */
  readonly optional: boolean;
};

export type Step = Timed & {
  readonly branches: readonly Branch[];
  /** It was answered, and what it was answered says that it changed nothing. */
  readonly readOnly: boolean;
  /** Values that it must find, and values that it may leave, as numbers of the table. */
  readonly finds: readonly number[];
  readonly leaves: readonly number[];
  /** Equal for optional steps that cannot be told apart but by their time. */
  readonly kind: string;
};

export type Steps = Tables & { readonly steps: readonly Step[]; readonly keys: readonly string[] };

/** Whether it changed the store, as far as its answer says. */
export function hasWritten({ success, failure = [], answer }: Operation): boolean {
  const actions = answer?.succeeded === false ? failure : success;
  return actions.some(({ type }, i) => {
    const result = answer?.results[i];
    return type === 'put' || (result?.type === 'delete' && result.deleted > 0);
  });
}

export function stepsOf(group: readonly Timed[], revisions: boolean): Steps {
  const compiler = new Compiler(
    group.map(({ operation }) => operation),
    revisions,
  );
  const steps = group.map((timed) => compiler.step(timed));
  const { keys, texts, lastVersions } = compiler;
  return { steps, keys, texts, lastVersions };
}

/** Stands for all values of a key that nothing ever looks at. */
const UNSEEN = 'a value that nobody read';

class Compiler {
  readonly keys: string[] = [];
  /** The first ones stand for the absence of each key. */
  readonly texts: string[] = [];
  readonly lastVersions: number[] = [];
  readonly #keys = new Map<string, number>();
  readonly #values = new Map<string, number>();
  /** Values that were read or compared, by key; of some keys all values matter. */
  readonly #looked = new Set<string>();
  readonly #ordered = new Set<string>();
  readonly #revisions: boolean;

  constructor(operations: readonly Operation[], revisions: boolean) {
    this.#revisions = revisions;
    for (const operation of operations) {
      for (const key of keysOf(operation)) {
        if (this.#keys.has(key)) continue;
        this.#keys.set(key, this.keys.length);
        this.keys.push(key);
        this.texts.push('nothing');
        this.lastVersions.push(1);
      }
      this.#lookAt(operation);
    }
  }

  step(timed: Timed): Step {
    const { compare = [], success, failure = [], answer } = timed.operation;
    const compares = compare.map((one) => this.#compare(one));
    const branch = (holds: boolean): Branch => ({
      compares,
      holds,
      effects: (holds ? success : failure).map((action, i) => this.#effect(action, answer?.results[i])),
    });
    const branches = answer ? [branch(answer.succeeded ?? true)] : unanswered(timed, branch);
    const readOnly = answer !== undefined && !hasWritten(timed.operation);
    return {
      ...timed,
      branches,
      readOnly,
      finds: answer ? branches.flatMap(findsOf) : [],
      leaves: branches.flatMap(({ effects }) => effects.flatMap(leavesOf)),
      kind: answer ? '' : JSON.stringify(branches),
    };
  }

  #lookAt({ compare = [], success, failure = [], answer }: Operation): void {
    for (const { key, target, result, operand } of compare) {
      if (target === 'version') this.#lookAtVersion(key, Number(operand));
      if (target !== 'value') continue;
      if (result === 'less' || result === 'greater') this.#ordered.add(key);
      this.#looked.add(`${key}\0${operand}`);
    }
    const actions = answer?.succeeded === false ? failure : success;
    for (const [i, result] of (answer?.results ?? []).entries()) {
      const { key = '' } = actions[i] ?? {};
      if (result.type !== 'get' || !result.seen) continue;
      this.#looked.add(`${key}\0${result.seen.value}`);
      this.#lookAtVersion(key, result.seen.version);
    }
  }

  #lookAtVersion(key: string, version: number): void {
    const at = this.#at(key);
    this.lastVersions[at] = Math.max(this.lastVersions[at] as number, version + 1);
  }

  #compare(compare: Compare): KeyCompare {
    const { key, target, operand } = compare;
    const value = target === 'value' ? this.#value(key, String(operand)) : undefined;
    return { ...compare, at: this.#at(key), value };
  }

  #effect(action: Action, result: Answer['results'][number] | undefined): Effect {
    const at = this.#at(action.key);
    if (action.type === 'put') return { type: 'put', at, value: this.#value(action.key, action.value) };
    if (action.type === 'delete') {
      return { type: 'delete', at, deleted: result?.type === 'delete' ? result.deleted : undefined };
    }
    return {
      type: 'get',
      at,
      seen: result?.type === 'get' ? this.#cell(action.key, result.seen) : 'anything',
    };
  }

  #cell(key: string, seen: Seen): Cell | undefined {
    if (!seen) return undefined;
    const { value, version, modRevision, createRevision } = seen;
    return {
      value: this.#value(key, value),
      version,
      mod: this.#revisions ? modRevision : undefined,
      create: this.#revisions ? createRevision : undefined,
    };
  }

  #at(key: string): number {
    return this.#keys.get(key) as number;
  }

  #value(key: string, text: string): number {
    const matters = this.#looked.has(`${key}\0${text}`) || this.#ordered.has(key);
    const name = matters ? `${key}\0${text}` : key;
    let value = this.#values.get(name);
    if (value === undefined) {
      value = this.texts.length;
      this.#values.set(name, value);
      this.texts.push(matters ? text : UNSEEN);
    }
    return value;
  }
}

function unanswered({ whole, operation }: Timed, branch: (holds: boolean) => Branch): Branch[] {
  if (whole !== operation) {
    // Which way it went may have been decided by another part.
    return [
      branch(true),
      { ...branch(false), compares: [], holds: true },
      { compares: [], holds: true, effects: [] },
    ];
  }
  const all = operation.compare?.length ? [branch(true), branch(false)] : [branch(true)];
  return all.filter(({ effects }) => effects.some(({ type }) => type !== 'get'));
}

/** Of an answered operation: what was there before it. Absence has the key's own number. */
function findsOf({ compares, holds, effects }: Branch): number[] {
  const written = new Set<number>();
  const found: number[] = [];
  if (holds) {
    for (const { at, target, result, operand, value } of compares) {
      if (result !== 'equal' || target === 'lease') continue;
      if (value !== undefined) found.push(value);
      else if (operand === 0) found.push(at);
    }
  }
  for (const effect of effects) {
    const { type, at } = effect;
    if (type === 'get' && effect.seen !== 'anything' && !written.has(at))
      found.push(effect.seen?.value ?? at);
    if (type === 'delete' && effect.deleted === 0 && !written.has(at)) found.push(at);
    if (type !== 'get') written.add(at);
  }
  return found;
}

function leavesOf(effect: Effect): number[] {
  if (effect.type === 'get') return [];
  return [effect.type === 'put' ? effect.value : effect.at];
}

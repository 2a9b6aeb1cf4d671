/**
 * The search for an order (Wing and Gong 1993, with the memory of Lowe 2017): one operation after the other is taken
 * that may come next, until all are, and what led nowhere is not tried again.
 */
import { type Branch, type Cell, follow, type State, type Tables } from './key-state.ts';
import type { Step, Steps } from './steps.ts';

export type Found = {
  readonly verdict: 'ok' | 'violation' | 'undecided';
  /** The longest order that was found, and what it led to. */
  readonly order: readonly Step[];
  readonly state: State;
  /** What would have had to come next, and could not. */
  readonly stuck: readonly Step[];
  readonly attempts: number;
};

type Node = {
  /** How many steps had been taken. */
  readonly depth: number;
  readonly state: State;
  readonly choices: Iterator<State>;
};

type Best = Omit<Found, 'verdict' | 'attempts'> & { readonly answered: number };

const END = -1;

export type SearchOptions = {
  /**
   * What was never answered may take effect again and again. Much less to search, for it need not be known what of it
   * is left; and where even then there is no order, there is none.
   */
  readonly repeats?: boolean;
  /** Attempts to put an operation next after which the search is given up. */
  readonly attemptsMax: number;
  /** Where revisions are looked at: those that a write without an answer may have had, both ends included. */
  readonly revisionsWithin?: (first: number, last: number) => readonly number[];
};

export class Search {
  #attempts = 0;
  readonly #steps: readonly Step[];
  readonly #tables: Tables;
  readonly #width: number;
  readonly #options: SearchOptions;
  readonly #taken: boolean[];
  /** What was taken, in order. */
  readonly #trail: number[] = [];
  /** Of these the optional ones, and how many others there are. */
  readonly #used: number[] = [];
  #answered = 0;
  /** Answered steps that are left, by call: a list with links both ways; the last place is its head. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #head: number;
  /** Answered steps by return, and the place of the first that is left. */
  readonly #returns: readonly number[];
  readonly #returnPlace: Int32Array;
  #firstLeft = 0;
  /** Answered writes by revision: the order that the answers claim is tried first. */
  readonly #claimed: readonly number[];
  readonly #claimPlace: Int32Array;
  #firstClaimed = 0;
  /** Optional steps that cannot be told apart, by call. */
  readonly #optional: readonly (readonly number[])[];
  readonly #revisionsDecide: boolean;
  /** By value: how many steps are left that must find it, and how many that may leave it. */
  readonly #finders: Int32Array;
  readonly #leavers: Int32Array;
  readonly #visited = new Set<string>();
  #best: Best | undefined;

  constructor({ steps, keys, ...tables }: Steps, options: SearchOptions) {
    this.#steps = steps;
    this.#tables = tables;
    this.#width = keys.length;
    this.#options = options;
    this.#taken = steps.map(() => false);
    const all = steps.map((_, i) => i);
    const answered = all.filter((i) => !this.#step(i).optional);
    this.#head = steps.length;
    this.#next = new Int32Array(steps.length + 1).fill(END);
    this.#previous = new Int32Array(steps.length + 1).fill(END);
    let last = this.#head;
    for (const i of answered.toSorted((a, b) => this.#step(a).call - this.#step(b).call)) {
      this.#next[last] = i;
      this.#previous[i] = last;
      last = i;
    }
    this.#returns = answered.toSorted((a, b) => this.#step(a).return - this.#step(b).return);
    this.#returnPlace = placesOf(this.#returns, steps.length);
    const claim = (i: number) => this.#step(i).operation.answer?.revision ?? this.#step(i).revision ?? 0;
    this.#claimed = answered.filter((i) => !this.#step(i).readOnly).toSorted((a, b) => claim(a) - claim(b));
    this.#claimPlace = placesOf(this.#claimed, steps.length);
    const optional = all
      .filter((i) => this.#step(i).optional)
      .toSorted((a, b) => this.#step(a).call - this.#step(b).call);
    this.#optional = [...Map.groupBy(optional, (i) => this.#step(i).kind).values()];
    this.#revisionsDecide = options.revisionsWithin !== undefined && optional.length > 0;
    this.#finders = new Int32Array(tables.texts.length);
    this.#leavers = new Int32Array(tables.texts.length);
    for (const step of steps) this.#count(step, 1);
  }

  run(): Found {
    const cells: (Cell | undefined)[] = Array.from({ length: this.#width });
    const nodes: Node[] = [];
    // The revision of an empty store.
    const empty: State = { cells, revision: 1 };
    let state: State | undefined = empty;
    for (;;) {
      if (state) {
        const depth = this.#trail.length;
        state = this.#takeReads(state);
        if (this.#answered === this.#returns.length) return this.#found('ok', state);
        const name = this.#nameOf(state);
        if (this.#visited.has(name)) this.#backTo(depth);
        else nodes.push({ depth, state, choices: this.#choices(state) });
        this.#visited.add(name);
      }
      if (this.#attempts > this.#options.attemptsMax) return this.#found('undecided', empty);
      const node = nodes.at(-1);
      if (!node) return this.#found('violation', empty);
      state = node.choices.next().value as State | undefined;
      if (state) continue;
      this.#remember(node.state);
      this.#backTo(node.depth);
      nodes.pop();
    }
  }

  /** What may come next: each is taken when it is handed out, and given back before the next. */
  *#choices(state: State): Generator<State> {
    if (this.#revisionsDecide) yield* this.#readsOfOneRevision(state);
    while (this.#taken[this.#claimed[this.#firstClaimed] as number]) this.#firstClaimed++;
    const first = this.#claimed[this.#firstClaimed];
    if (first !== undefined && this.#step(first).call <= this.#bound) yield* this.#tries(first, state);
    for (let i = this.#next[this.#head] as number; i !== END; i = this.#next[i] as number) {
      if (this.#step(i).call > this.#bound) break;
      if (i !== first && !this.#step(i).readOnly) yield* this.#tries(i, state);
    }
    const revisions = this.#openRevisions(state);
    if (revisions.length === 0) return;
    for (const alike of this.#optional) {
      // The one that was called first may go wherever another could.
      const i = alike.find((each) => !this.#taken[each]);
      if (i !== undefined && this.#step(i).call <= this.#bound) yield* this.#tries(i, state, revisions);
    }
  }

  *#tries(
    i: number,
    state: State,
    revisions: readonly (number | undefined)[] = [this.#step(i).revision],
  ): Generator<State> {
    const { branches, optional } = this.#step(i);
    const depth = this.#trail.length;
    for (const branch of branches) {
      for (const each of revisions) {
        this.#attempts++;
        const after = follow(state, branch, each, this.#tables);
        if (!after || (optional && after.cells === state.cells)) continue;
        this.#take(i);
        if (!this.#strands(state, after)) yield after;
        this.#backTo(depth);
      }
    }
  }

  /** Those that a write without an answer may have here: before what was answered next. */
  #openRevisions({ revision }: State): readonly (number | undefined)[] {
    const { revisionsWithin } = this.#options;
    if (!revisionsWithin) return [undefined];
    const next = this.#step(this.#next[this.#head] as number);
    return revisionsWithin(revision + 1, (next.revision as number) - (next.readOnly ? 0 : 1));
  }

  /**
   * A read that agrees with the state may as well come now: it changes nothing for the others. Unless its revision
   * does: then writes that were never answered may have to come first.
   */
  #takeReads(from: State): State {
    let state = from;
    if (this.#revisionsDecide) return state;
    for (;;) {
      const bound = this.#bound;
      state = this.#takeReadsUpTo(bound, state);
      if (this.#bound === bound) return state;
    }
  }

  #takeReadsUpTo(bound: number, from: State): State {
    let state = from;
    for (let i = this.#next[this.#head] as number; i !== END; i = this.#next[i] as number) {
      const { call, readOnly, branches, revision } = this.#step(i);
      if (call > bound) break;
      if (!readOnly) continue;
      this.#attempts++;
      const after = follow(state, branches[0] as Branch, revision, this.#tables);
      if (!after) continue;
      this.#take(i);
      state = after;
    }
    return state;
  }

  /** All reads of one revision see the same. */
  *#readsOfOneRevision(state: State): Generator<State> {
    const depth = this.#trail.length;
    const bound = this.#bound;
    const after = this.#takeReadsUpTo(bound, state);
    if (this.#trail.length > depth && this.#bound > bound) yield after;
    this.#backTo(depth);
  }

  /** Whether something was overwritten that must still be found, and that nothing brings back. */
  #strands(before: State, after: State): boolean {
    return before.cells.some((cell, at) => {
      const old = cell?.value ?? at;
      if (old === (after.cells[at]?.value ?? at)) return false;
      return (this.#finders[old] as number) > 0 && this.#leavers[old] === 0;
    });
  }

  /** The first return of what is left: whatever was called later has to wait. */
  get #bound(): number {
    const first = this.#returns[this.#firstPlace];
    return first === undefined ? Number.POSITIVE_INFINITY : this.#step(first).return;
  }

  get #firstPlace(): number {
    while (this.#taken[this.#returns[this.#firstLeft] as number]) this.#firstLeft++;
    return this.#firstLeft;
  }

  #take(i: number): void {
    this.#trail.push(i);
    if (this.#step(i).optional && this.#options.repeats) return;
    this.#taken[i] = true;
    this.#count(this.#step(i), -1);
    if (this.#step(i).optional) {
      this.#used.push(i);
      return;
    }
    this.#answered++;
    const [previous, next] = [this.#previous[i] as number, this.#next[i] as number];
    this.#next[previous] = next;
    if (next !== END) this.#previous[next] = previous;
  }

  #backTo(depth: number): void {
    while (this.#trail.length > depth) this.#untake();
  }

  /** The last one that was taken, so that all links are as they were. */
  #untake(): void {
    const i = this.#trail.pop() as number;
    if (!this.#taken[i]) return;
    this.#taken[i] = false;
    this.#count(this.#step(i), 1);
    if (this.#step(i).optional) {
      this.#used.pop();
      return;
    }
    this.#answered--;
    const [previous, next] = [this.#previous[i] as number, this.#next[i] as number];
    this.#next[previous] = i;
    if (next !== END) this.#previous[next] = i;
    this.#firstLeft = Math.min(this.#firstLeft, this.#returnPlace[i] as number);
    if (!this.#step(i).readOnly)
      this.#firstClaimed = Math.min(this.#firstClaimed, this.#claimPlace[i] as number);
  }

  #count({ finds, leaves }: Step, by: 1 | -1): void {
    for (const value of finds) (this.#finders[value] as number) += by;
    for (const value of leaves) (this.#leavers[value] as number) += by;
  }

  #step(i: number): Step {
    return this.#steps[i] as Step;
  }

  #remember(state: State): void {
    const answered = this.#answered;
    if (this.#best && this.#best.answered >= answered) return;
    const stuck: Step[] = [];
    for (let i = this.#next[this.#head] as number; i !== END; i = this.#next[i] as number) {
      if (this.#step(i).call > this.#bound) break;
      stuck.push(this.#step(i));
    }
    this.#best = { order: this.#trail.map((i) => this.#step(i)), state, stuck, answered };
  }

  /** What was taken and what it led to, however it came about. */
  #nameOf({ cells, revision }: State): string {
    const first = this.#firstPlace;
    // Of those that returned before the first that is left, all are taken.
    const beyond: number[] = [];
    for (let place = first + 1; first + beyond.length < this.#answered; place++) {
      if (this.#taken[this.#returns[place] as number]) beyond.push(place);
    }
    const optional = this.#used.toSorted((a, b) => a - b);
    const values = cells.map((cell) => cell && `${cell.value} ${cell.version} ${cell.mod} ${cell.create}`);
    return `${first}|${beyond}|${optional}|${values}|${revision}`;
  }

  #found(verdict: Found['verdict'], state: State): Found {
    const attempts = this.#attempts;
    const order = this.#trail.map((i) => this.#step(i));
    if (verdict === 'ok' || !this.#best) return { verdict, order, state, stuck: [], attempts };
    return { verdict, ...this.#best, attempts };
  }
}

function placesOf(order: readonly number[], size: number): Int32Array {
  const places = new Int32Array(size);
  for (const [place, i] of order.entries()) places[i] = place;
  return places;
}

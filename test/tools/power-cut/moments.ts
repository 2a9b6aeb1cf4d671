/** Says what was under way when the power went: how the states of a run spread over what there is to try. */
import type { Unit } from './crash-disk.ts';
import type { NodeId, Recording } from './recording.ts';

export const MOMENTS = [
  'log',
  'LMDB',
  'log and LMDB',
  'other files',
  'first start',
  'restart after a kill',
  'segment change',
  'defragment',
  'snapshot install',
] as const;
export type Moment = (typeof MOMENTS)[number];

type Life = { readonly begin: number; readonly firstSent: number };

export class Moments {
  readonly #names: Recording['names'];
  readonly #lives: readonly Life[];
  /** When files that were built aside became the data file. */
  readonly #inPlaceAt: ReadonlyMap<NodeId, number>;
  readonly #replacement: Moment;

  /** @param isLearner it gets its data as snapshots; others only replace them by defragmenting */
  constructor({ names, lives, sent, ops }: Recording, isLearner: boolean) {
    this.#names = names;
    this.#replacement = isLearner ? 'snapshot install' : 'defragment';
    this.#lives = lives.map((begin) => {
      const first = sent.find(({ position }) => position > begin);
      return { begin, firstSent: first?.position ?? Number.POSITIVE_INFINITY };
    });
    this.#inPlaceAt = new Map(
      ops.flatMap((op) => (op.kind === 'rename' && op.name === 'data.mdb' ? [[op.moved, op.begin]] : [])),
    );
  }

  /** Of a cut at `at` with these units not durable. */
  at(at: number, volatile: readonly Unit[]): readonly Moment[] {
    const isOf = (pattern: RegExp) =>
      volatile.some(({ op }) =>
        'name' in op ? pattern.test(op.name) : this.#names.get(op.node)?.some((name) => pattern.test(name)),
      );
    const log = isOf(/\.(wal|spare)$/);
    const store = isOf(/\.mdb$/);
    const found: Moment[] = [log && store ? 'log and LMDB' : log ? 'log' : store ? 'LMDB' : 'other files'];
    const life = this.#lives.findLastIndex(({ begin }) => begin <= at);
    const starting = at <= (this.#lives[life]?.firstSent ?? 0);
    if (starting) found.push(life === 0 ? 'first start' : 'restart after a kill');
    if (volatile.some(({ op }) => op.kind === 'rename' && op.name.endsWith('.wal')))
      found.push('segment change');
    const replacing = volatile.some(({ op }) =>
      op.kind === 'rename' ? op.name === 'data.mdb' : (this.#inPlaceAt.get(op.node) ?? 0) > at,
    );
    if (replacing && !starting) found.push(this.#replacement);
    return found;
  }
}

import { checkLock } from '../../../suites/model/lock-rules.ts';
import { SimClient } from '../client.ts';
import type { SimCluster } from '../cluster.ts';
import { Violation } from '../violation.ts';
import type { Workload } from '../workload.ts';
import { Calm } from './calm.ts';
import { Contender, type Contest } from './contender.ts';
import { ElectionObserver } from './election-observer.ts';
import { QueueRecord } from './queue-record.ts';
import { electionRecipe, lockRecipe, type Recipe } from './recipes.ts';

const CONTENDERS = 4;
const RETRY_MS = 50;
/** The time that a healed cluster gets for dead clients' leases, lost calls, and one win for each contender. */
const TURNS_WITHIN_MS = 20_000;

/** Clients that compete for something, and at the end, when all is well, get it once more, each in turn. */
class Competition implements Workload {
  readonly #cluster: SimCluster;
  readonly #contest: Contest;
  readonly #contenders: readonly Contender[];
  /** The contenders that have yet to win. */
  #waiting: Set<Contender> | undefined;
  readonly #calm: Calm;

  constructor(cluster: SimCluster, recipe: Recipe) {
    const record = new QueueRecord(cluster.history, `${recipe.name}/`);
    this.#cluster = cluster;
    this.#calm = new Calm(cluster);
    this.#contest = { recipe, record, holds: [], writes: [] };
    this.#contenders = Array.from(
      { length: CONTENDERS },
      (_, i) => new Contender(new SimClient(cluster, `${recipe.name} ${i}`), i, this.#contest),
    );
  }

  begin(untilMs: number): void {
    for (const contender of this.#contenders) contender.begin(untilMs);
  }

  counts(): Record<string, number> {
    const { recipe, holds, writes } = this.#contest;
    return { [`${recipe.name} turns`]: holds.length, [`${recipe.name} writes`]: writes.length };
  }

  mark(): void {
    if (this.#waiting) return;
    this.#waiting = new Set(this.#contenders);
    for (const contender of this.#contenders) this.#win(contender, this.#waiting);
  }

  settled(): boolean {
    const calmMs = this.#calm.lastsMs();
    const left = this.#waiting?.size ?? 0;
    if (left > 0 && calmMs > TURNS_WITHIN_MS) {
      this.#fail(`${left} clients wait for their turn, ${calmMs} ms after all was well`);
    }
    return left === 0;
  }

  #win(contender: Contender, waiting: Set<Contender>): void {
    this.#cluster.scheduler.at(RETRY_MS, () => {
      if (this.#cluster.over) return;
      // What it began before has to end first.
      if (!contender.idle) return this.#win(contender, waiting);
      contender.compete(true, (won) => (won ? waiting.delete(contender) : this.#win(contender, waiting)));
    });
  }

  check(): void {
    const [wrong] = checkLock(this.#contest.holds, this.#contest.writes);
    if (wrong !== undefined) this.#fail(wrong);
  }

  #fail(text: string): void {
    this.#cluster.fail(new Violation('lock', `${this.#contest.recipe.name}: ${text}`));
  }
}

export function locks(cluster: SimCluster): Workload {
  return new Competition(cluster, lockRecipe('lock'));
}

/** An election with an observer. */
export function elections(cluster: SimCluster): Workload {
  const recipe = electionRecipe('election');
  const competition = new Competition(cluster, recipe);
  const observer = new ElectionObserver(new SimClient(cluster, 'election observer'), recipe.name);
  return {
    begin: (untilMs) => {
      competition.begin(untilMs);
      observer.begin(untilMs);
    },
    mark: () => competition.mark(),
    settled: () => competition.settled() && observer.idle,
    check: () => competition.check(),
    counts: () => ({ ...competition.counts(), 'leaders observed': observer.seen }),
  };
}

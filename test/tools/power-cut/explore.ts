/** Goes through a recording, cuts the power at every point, and has states of each opened and checked. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Prng } from '@muster/base';
import { check, type Finding, type Truth } from './checker.ts';
import { type Claims, ClaimsOverTime } from './claims.ts';
import { type Choice, CrashDisk, type DiskState, momentsOf, partText, secures } from './crash-disk.ts';
import { type Moment, Moments } from './moments.ts';
import { isLockFile, type Recording } from './recording.ts';
import type { Founder, Outcome } from './recovery.ts';
import type { RecoveryPool } from './recovery-pool.ts';
import { isSegment } from './reference.ts';
import { variants } from './variants.ts';

type Exploration = {
  readonly recording: Recording;
  readonly truth: Truth;
  readonly founders: readonly Founder[];
  readonly pool: RecoveryPool;
  readonly prng: Prng;
  /** Where states are put, one directory each. */
  readonly scratch: string;
  /** About so many different states are opened, evenly over the recording. */
  readonly states: number;
  /** Ends with the first finding. */
  readonly stopAtFirst?: boolean;
};

export type Violation = Finding & {
  readonly claims: Claims;
  /** Which parts of what was not durable are there. */
  readonly choice: string;
  readonly disk: DiskState;
};

export type Explored = {
  /** Moments at which the power was cut. */
  readonly points: number;
  /** States built; one that is possible at several points is checked at each, and opened once. */
  readonly built: number;
  readonly opened: number;
  /** Of those opened, by what was under way when the power went. */
  readonly moments: ReadonlyMap<Moment, Covered>;
  /** Everything that had been acknowledged in the end. */
  readonly claims: Claims;
  readonly violations: readonly Violation[];
};

/** How many states, and what had been acknowledged: revisions to clients, or entries to a leader. */
type Covered = { readonly states: number; readonly from: number; readonly to: number };

/** Of so many states one is also written on and opened again. */
const GO_ON_EVERY = 7;
const VIOLATIONS_MAX = 20;

/** Of a state without its files: there are thousands. */
type Known = { outcome: Outcome | undefined; claims: Claims; reported: boolean };
type State = { readonly choice: Choice; readonly disk: DiskState };

export async function explore(exploration: Exploration): Promise<Explored> {
  return new Explorer(exploration).run();
}

class Explorer {
  readonly #e: Exploration;
  readonly #disk: CrashDisk;
  readonly #claims: ClaimsOverTime;
  readonly #known = new Map<string, Known>();
  readonly #moments: Moments;
  readonly #covered = new Map<Moment, Covered>();
  readonly #violations: Violation[] = [];
  readonly #running = new Set<Promise<void>>();
  #points = 0;
  #built = 0;

  constructor(exploration: Exploration) {
    this.#e = exploration;
    this.#disk = new CrashDisk(exploration.recording.directories);
    const { recording, founders } = exploration;
    const isLearner = founders.length === 0;
    this.#claims = new ClaimsOverTime(recording.sent, !isLearner);
    this.#moments = new Moments(recording, isLearner);
  }

  async run(): Promise<Explored> {
    const moments = momentsOf(this.#e.recording.ops);
    // Just before something becomes durable most is possible, and just after something has begun it is new.
    const isPoint = ({ op, isEnd }: (typeof moments)[number]) => (isEnd ? secures(op) : op.kind !== 'sync');
    const points = moments.filter(isPoint).length + 1;
    const share = this.#e.states / points;
    for (const moment of moments) {
      const { op, isEnd, at } = moment;
      if (!isEnd) this.#disk.begin(op);
      if (isPoint(moment)) await this.#cut(at, share);
      if (isEnd) this.#disk.end(op);
      if (this.#over) break;
    }
    if (!this.#over) await this.#cut(Number.POSITIVE_INFINITY, share);
    await Promise.all(this.#running);
    return {
      points: this.#points,
      built: this.#built,
      opened: this.#known.size,
      moments: this.#covered,
      claims: this.#claims.at(Number.POSITIVE_INFINITY),
      violations: this.#violations,
    };
  }

  get #over(): boolean {
    return this.#violations.length >= (this.#e.stopAtFirst ? 1 : VIOLATIONS_MAX);
  }

  /** Opens new states up to this point's share of them, and what earlier ones left of theirs. */
  async #cut(at: number, share: number): Promise<void> {
    const { recording, prng } = this.#e;
    const claims = this.#claims.at(at);
    this.#points++;
    const volatile = this.#disk.volatile();
    const [lost, ...others] = variants(volatile, prng, (node) => isSegment(recording, node));
    for (const choice of [lost as Choice, ...prng.shuffle(others)]) {
      const disk = this.#disk.state(choice);
      this.#built++;
      const known = this.#known.get(disk.key);
      if (known) {
        // The same files later: more has been promised.
        known.claims = claims;
        this.#check(known, { choice, disk });
        continue;
      }
      if (this.#known.size >= share * this.#points) break;
      const fresh: Known = { outcome: undefined, claims, reported: false };
      this.#known.set(disk.key, fresh);
      this.#count(this.#moments.at(at, volatile), claims);
      await this.#open(fresh, { choice, disk }, this.#known.size);
    }
  }

  #count(moments: readonly Moment[], claims: Claims): void {
    const acknowledged = Math.max(claims.revision, claims.index);
    for (const moment of moments) {
      const { states, from } = this.#covered.get(moment) ?? { states: 0, from: acknowledged };
      this.#covered.set(moment, { states: states + 1, from, to: acknowledged });
    }
  }

  /** Returns as soon as there is room for another. */
  async #open(known: Known, state: State, number: number): Promise<void> {
    const { pool, scratch, founders } = this.#e;
    const root = join(scratch, `state-${number}`);
    materialize(state.disk, root);
    const done = pool
      .recover({ root, founders, goOn: number % GO_ON_EVERY === 0 })
      .then((outcome) => {
        known.outcome = outcome;
        rmSync(root, { recursive: true, force: true });
        this.#check(known, state);
      })
      .finally(() => this.#running.delete(done));
    this.#running.add(done);
    while (this.#running.size > 2 * pool.size) await Promise.race(this.#running);
  }

  #check(known: Known, { choice, disk }: State): void {
    const { outcome, claims } = known;
    if (!outcome || known.reported || this.#over) return;
    const finding = check(outcome, claims, this.#e.truth);
    if (!finding) return;
    known.reported = true;
    this.#violations.push({ ...finding, claims, disk, choice: choiceText(choice, this.#e.recording) });
  }
}

/** Writes a state's files below `root`. */
export function materialize(state: DiskState, root: string): void {
  mkdirSync(root, { recursive: true });
  for (const path of state.directories) mkdirSync(join(root, path), { recursive: true });
  for (const { path, bytes } of state.files)
    writeFileSync(join(root, path), contentOf(path, bytes, state.key));
}

/** What LMDB's lock file holds after a cut nobody knows: half of the time it is anything. */
function contentOf(path: string, bytes: Buffer, key: string): Buffer {
  if (!isLockFile(path) || key.charCodeAt(0) % 2 === 0) return bytes;
  const anything = Buffer.from(key.repeat(Math.ceil(bytes.length / key.length)));
  return anything.subarray(0, bytes.length);
}

function choiceText(choice: Choice, { names }: Recording): string {
  const parts = [...choice].map(([{ op }, part]) => {
    const name = 'name' in op ? op.name : names.get(op.node)?.at(-1);
    const place = op.kind === 'write' ? `@${op.offset}+${op.data.length}` : '';
    return `${op.kind} ${name}${place}${partText(part)}`;
  });
  return parts.length === 0 ? 'nothing that was not durable is there' : parts.join(', ');
}

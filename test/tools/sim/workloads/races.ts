import { SimClient } from '../client.ts';
import type { SimCluster } from '../cluster.ts';
import type { SimNode } from '../node.ts';
import type { Recorder } from './recorder.ts';

const LOOK_MS = 5;
/** The minimum pause between races. */
const PAUSE_MS = 150;
const CALL_MS = 400;

/**
 * Clients that read when a stale answer is most likely: from a leader that has been replaced and does not know it yet,
 * from one that has only just been elected, and while a write is being committed.
 */
export class Races {
  readonly #cluster: SimCluster;
  readonly #recorder: Recorder;
  readonly #writer: SimClient;
  readonly #readers: readonly SimClient[];
  #leaders: readonly SimNode[] = [];
  #readyAt = 0;

  constructor(cluster: SimCluster, recorder: Recorder) {
    this.#cluster = cluster;
    this.#recorder = recorder;
    this.#writer = new SimClient(cluster, 'racing writer');
    this.#readers = Array.from({ length: 3 }, (_, i) => new SimClient(cluster, `racing reader ${i}`));
  }

  begin(untilMs: number): void {
    const { scheduler } = this.#cluster;
    scheduler.at(LOOK_MS, () => {
      if (this.#cluster.over || scheduler.now >= untilMs) return;
      this.#look();
      this.begin(untilMs);
    });
  }

  #look(): void {
    const { nodes, scheduler } = this.#cluster;
    const leaders = nodes.filter((node) => node.member?.isLeader);
    const news = leaders.filter((node) => !this.#leaders.includes(node));
    this.#leaders = leaders;
    for (const node of news) for (const reader of this.#readers) this.#read(reader, node);
    if (scheduler.now < this.#readyAt) return;
    if (leaders.length > 1 || this.#writer.prng.chance(0.006)) this.#race(leaders);
  }

  /**
   * Writes at the newest leader while other clients read continuously. As soon as the write is acknowledged, it reads
   * at the members that may not have applied it yet.
   */
  #race(leaders: readonly SimNode[]): void {
    const [newest, ...others] = leaders.toSorted((a, b) => termOf(b) - termOf(a));
    if (!newest) return;
    this.#readyAt = this.#cluster.scheduler.now + PAUSE_MS;
    let isWriting = true;
    const write = this.#recorder.calls.write(this.#writer.prng);
    this.#recorder.ask(this.#writer, { node: newest, timeoutMs: CALL_MS }, write, (answer) => {
      isWriting = false;
      if (!answer) return;
      for (const node of this.#cluster.running()) if (node !== newest) this.#read(this.#writer, node);
    });
    for (const [i, reader] of this.#readers.entries()) {
      this.#read(reader, others[i] ?? others[0] ?? newest, () => isWriting);
    }
  }

  #read(reader: SimClient, node: SimNode, goesOn = () => false): void {
    this.#recorder.ask(reader, { node, timeoutMs: CALL_MS }, this.#recorder.calls.readAll(), (answer) => {
      if (answer && goesOn()) this.#read(reader, node, goesOn);
    });
  }
}

function termOf({ member }: SimNode): number {
  return member?.raft.status().term ?? 0;
}

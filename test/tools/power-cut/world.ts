/** Members that run and are recorded: one that founds a cluster, and a learner that is sent the state as a snapshot. */
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Prng } from '@muster/base';
import { computeMemberId } from '@muster/disk';
import { post } from '../../support/etcd-json.ts';
import { type MusterMember, makeMember, statusOf } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { SERVER_SOURCES } from '../../support/programs.ts';
import type { Truth } from './checker.ts';
import { playedOut } from './crash-disk.ts';
import { sourcesEnv } from './planted.ts';
import { isLockFile, Recorder, type Recording } from './recording.ts';
import { DATA_DIR, type Founder } from './recovery.ts';
import { makeReference } from './reference.ts';
import { StoreModel } from './store-model.ts';
import { straceTo } from './syscalls.ts';
import { Workload } from './workload.ts';

/** Log entries between compactions, and those kept: segments go, and a learner that was away needs a snapshot. */
const FLAGS: readonly string[] = ['--snapshot-count=60', '--snapshot-catchup-entries=20'];
const CATCH_UP_MS = 60_000;

type Recorded = {
  readonly truth: Truth;
  readonly founder: { readonly recording: Recording; readonly identity: Founder };
  readonly learner?: Recording;
};

/** One life of the founder; a second one behind a kill; and a learner, that is killed and comes back as well. */
type Extent = 'start' | 'restart' | 'learner';

export type WorldOptions = {
  /** Empty. */
  readonly directory: string;
  readonly prng: Prng;
  /** Steps of clients in each part of the run. */
  readonly steps: number;
  readonly extent: Extent;
  /** A bug that is put into the members. */
  readonly planted?: string | undefined;
};

export async function record({ directory, prng, steps, extent, planted }: WorldOptions): Promise<Recorded> {
  const ports = (await freePorts(4)) as [number, number, number, number];
  const [founderUrl, learnerUrl] = [`http://127.0.0.1:${ports[1]}`, `http://127.0.0.1:${ports[3]}`];
  const alone = `founder=${founderUrl}`;
  const both = `${alone},learner=${learnerUrl}`;
  const founder = new TracedMember(directory, 'founder', ports[0], founderUrl, alone, planted);
  const learner = new TracedMember(directory, 'learner', ports[2], learnerUrl, both, planted);
  const workload = new Workload(founder.url, prng);
  try {
    await live({ founder, learner, workload, steps, extent });
  } finally {
    await Promise.all([founder.kill(), learner.kill()]);
  }
  const id = computeMemberId([founderUrl], 'etcd-cluster').toString(16);
  const identity = { id, name: 'founder', peerUrls: [founderUrl] };
  const recording = founder.recording();
  const { keysAt, revoked } = new StoreModel(workload.written, workload.revoked);
  return {
    truth: { ...makeReference(recording, identity), keysAt, revoked },
    founder: { recording, identity },
    ...(extent === 'learner' && { learner: learner.recording() }),
  };
}

type Cast = Pick<WorldOptions, 'steps' | 'extent'> & {
  readonly founder: TracedMember;
  readonly learner: TracedMember;
  readonly workload: Workload;
};

/**
 * All are killed once and go on: what the dead left in the system's cache is there for their next lives, and a power cut
 * may still take it.
 */
async function live({ founder, learner, workload, steps, extent }: Cast): Promise<void> {
  const withLearner = extent === 'learner';
  await founder.start();
  await Promise.all([workload.run(steps), workload.maintenance('defragment')]);
  if (withLearner) {
    await post(founder.url, '/v3/cluster/member/add', { peerURLs: [learner.peerUrl], isLearner: true });
    await learner.start();
    const working = Promise.all([workload.run(steps), workload.maintenance('snapshot')]);
    await learner.caughtUpWith(founder);
    await learner.stop('SIGKILL');
    await working;
  }
  if (extent !== 'start') {
    await workload.acrossKill(
      () => founder.stop('SIGKILL'),
      () => founder.start(),
    );
    await workload.run(steps);
  }
  if (withLearner) {
    await learner.start();
    await workload.run(steps);
    await learner.caughtUpWith(founder);
    await learner.stop('SIGKILL');
  }
  await founder.stop('SIGTERM');
}

/** A real server under strace, over several lives. */
class TracedMember {
  readonly #root: string;
  readonly #trace: string;
  readonly #member: MusterMember;
  readonly #recorder: Recorder;

  constructor(
    directory: string,
    name: string,
    port: number,
    peerUrl: string,
    initialCluster: string,
    planted: string | undefined,
  ) {
    this.#root = join(directory, name);
    mkdirSync(this.#root);
    this.#trace = join(directory, `${name}.strace`);
    this.#recorder = new Recorder(this.#root);
    this.#member = makeMember({
      name,
      clientUrl: `http://127.0.0.1:${port}`,
      peerUrl,
      dataDir: join(this.#root, DATA_DIR),
      initialCluster,
      flags: [...FLAGS, ...(initialCluster.includes(',') ? ['--initial-cluster-state=existing'] : [])],
      // What the runtime keeps of compiled sources in the data directory is none of the member's data.
      env: { ...sourcesEnv(planted), NODE_DISABLE_COMPILE_CACHE: '1', UV_USE_IO_URING: '0' },
      under: straceTo(this.#trace),
      server: SERVER_SOURCES,
    });
  }

  get url(): string {
    return this.#member.clientUrl;
  }

  get peerUrl(): string {
    return this.#member.peerUrl;
  }

  start(): Promise<void> {
    return this.#member.start();
  }

  /** Whatever it does; nothing is recorded of it. */
  async kill(): Promise<void> {
    await this.#member.stop('SIGKILL');
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    await this.#member.stop(signal);
    this.#recorder.add(readFileSync(this.#trace, 'latin1'));
    rmSync(this.#trace);
  }

  async caughtUpWith(other: TracedMember): Promise<void> {
    const revision = Number((await statusOf(other.url))?.header.revision);
    for (const end = Date.now() + CATCH_UP_MS; Date.now() < end;) {
      if (Number((await statusOf(this.url))?.header.revision) >= revision) return;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    throw new Error(`${this.#member.name} did not come to revision ${revision} in time`);
  }

  /** @throws Error when a file is not what the recorded calls make of it: something has gone past the recording */
  recording(): Recording {
    const recording = this.#recorder.recording();
    for (const { path, bytes } of playedOut(recording).files) {
      if (!isLockFile(path) && !readFileSync(join(this.#root, path)).equals(bytes))
        throw new Error(
          `${path} is not what the recorded calls make of it: something went past the recording`,
        );
    }
    return recording;
  }
}

import { Prng } from '@muster/base';
import { openWal, SnapshotDamaged, WalDamaged } from '@muster/disk';
import { type MemberInfo, StateMachine } from '@muster/kv';
import { awaitsFirstSnapshot, localApi, Member, type WalContents } from '@muster/member';
import { isInstanceKey } from '@muster/services';
import { SALT_BYTES } from '../../../packages/disk/src/wal/record.ts';
import { simAuth } from '../../../packages/member/test/sim-auth.ts';
import { slowScheduler } from '../../../packages/member/test/slow-scheduler.ts';
import { GroupInvariants } from '../../../packages/raft/test/invariants.ts';
import { History } from './history.ts';
import { SimNetwork } from './network.ts';
import { type Life, SimNode } from './node.ts';
import { SimProcess } from './process.ts';
import { Roster } from './roster.ts';
import { Scheduler } from './scheduler.ts';
import type { Settings } from './settings.ts';
import { SimFs } from './sim-fs.ts';
import { afterCrash, SimEngine, SimSnapshots } from './storage.ts';
import type { Timeline } from './timeline.ts';
import { SimTransport } from './transport.ts';
import { Violation } from './violation.ts';
import type { WalShadow } from './wal-shadow.ts';

const HEARTBEAT_MS = 100;
const ELECTION_MS = 1000;
/** 0 means no quota. */
const QUOTA_BYTES = 0;

/** Members of one cluster in one process, on virtual time, network and disks, all from one seed. */
export class SimCluster {
  readonly settings: Settings;
  readonly scheduler = new Scheduler();
  readonly network: SimNetwork;
  /** The machines of the members, as far as the operators know. */
  readonly nodes: SimNode[] = [];
  /** All machines, including those of removed members. */
  readonly machines: SimNode[] = [];
  readonly roster: Roster;
  readonly timeline: Timeline;
  readonly invariants = new GroupInvariants();
  readonly history = new History(() => this.scheduler.now);
  /** The first violation found, which ends the run. */
  violation: Violation | undefined;
  readonly counts = { crashes: 0, powerCuts: 0, starts: 0, elections: 0, fatal: 0, snapshots: 0 };
  readonly #prng: Prng;
  readonly #initial: readonly MemberInfo[];
  readonly #disks: WalShadow[] = [];
  #lastId: number;

  constructor(settings: Settings, timeline: Timeline) {
    this.settings = settings;
    this.timeline = timeline;
    this.#prng = new Prng(`cluster ${settings.seed}`);
    this.network = new SimNetwork(this.scheduler, new Prng(`network ${settings.seed}`), settings.network);
    this.#lastId = settings.members;
    this.#initial = Array.from({ length: settings.members }, (_, i) => ({
      id: BigInt(i + 1),
      name: '',
      peerUrls: [`http://10.0.0.${i + 1}:2380`],
      clientUrls: [],
      isLearner: false,
    }));
    this.roster = new Roster(
      this.#initial.map(({ id }) => id),
      this.machines,
    );
    for (const { id } of this.#initial) this.#addNode(id, true);
    for (const node of this.nodes) this.start(node);
  }

  get over(): boolean {
    return this.violation !== undefined;
  }

  fail(violation: Violation): void {
    if (this.violation) return;
    this.violation = violation;
    const text = `VIOLATION of ${violation.oracle}: ${violation.message}`;
    this.timeline.add(this.scheduler.now, text, 'verdict');
  }

  note(text: string): void {
    this.timeline.add(this.scheduler.now, text);
  }

  node(id: bigint): SimNode | undefined {
    return this.machines.find((node) => node.id === id);
  }

  get leader(): SimNode | undefined {
    return this.nodes.find((node) => node.isLeader);
  }

  running(): SimNode[] {
    return this.nodes.filter((node) => node.member);
  }

  start(node: SimNode): void {
    if (node.life || node.refused) return;
    node.lives++;
    this.counts.starts++;
    const { scheduler, settings } = this;
    const process: SimProcess = new SimProcess({
      scheduler,
      rate: node.rate,
      startMs: this.#prng.int(0, 1_000_000),
      wallOffsetMs: () => node.wallOffsetMs,
      onThrow: (error) => this.#onThrow(node, process, error),
      onCrashPoint: () => this.crash(node, 'process', 'at a chosen step'),
      onStep: () => this.#check(node),
      // Requests, messages and faults can reach a member in the middle of a command only if its turns take time.
      deferMs: () => (node.member?.applyLoop.busy && settings.workloads.includes('long') ? 1 : 0),
    });
    node.engine.attach(process, this.#prng, settings.flushMs);
    const fs = new SimFs(node.disk, process, scheduler);
    const { installMs, segmentBytes } = settings;
    const snapshots = new SimSnapshots({ fs, engine: node.engine, process, installMs });
    const life: Life = { process, snapshots };
    node.life = life;
    const salt = () => Uint8Array.from({ length: SALT_BYTES }, () => this.#prng.int(0, 255));
    // Opening may write a seal. If that were misdirected, a successful start would no longer prove the log sound.
    node.disk.temper.misdirected = 0;
    const opening = process.track(openWal('wal', { fs, segmentBytes, salt, mustExist: node.known }));
    opening.then(
      ({ wal, contents }) => process.run(() => this.#boot(node, life, wal, contents)),
      (error: Error) => process.run(() => this.#refuse(node, error)),
    );
  }

  /** Simulates `kill -9`, or a power cut, which also loses the disk's cache. */
  crash(node: SimNode, kind: 'process' | 'power', why: string): void {
    const { life } = node;
    if (!life) return;
    this.note(`m${node.id} ${kind === 'power' ? 'loses power' : 'is killed'} (${why})`);
    this.counts.crashes++;
    if (kind === 'power') this.counts.powerCuts++;
    this.#end(node, life);
    if (kind === 'power') node.disk.crash();
    else node.disk.processEnds();
    node.engine = afterCrash(node.engine, this.#prng.int(0, 20));
  }

  /** Stops gracefully, as on SIGTERM. */
  stop(node: SimNode, done: () => void): void {
    const { life } = node;
    const member = life?.member;
    if (!life || !member || life.process.paused) return done();
    this.note(`m${node.id} stops`);
    life.process.run(() =>
      member.stop(() => {
        if (node.life !== life) return;
        this.#end(node, life);
        node.disk.processEnds();
        node.engine = afterCrash(node.engine, 0);
        done();
      }),
    );
  }

  /** Starts a machine for a member that was added. */
  join(id: bigint): void {
    if (this.node(id)) return;
    const node = this.#addNode(id, false);
    this.start(node);
  }

  /** The member was removed: its machine is no concern of the operators any more. */
  dismiss(node: SimNode): void {
    const at = this.nodes.indexOf(node);
    if (at < 0) return;
    this.nodes.splice(at, 1);
    node.gone = true;
    this.note(`m${node.id} is a member no longer`);
  }

  /** Its disk is replaced by an empty one, or only the log or only the data are gone from it. */
  wipe(node: SimNode, what: 'all' | 'log' | 'data'): void {
    this.crash(node, 'power', `loses its ${what === 'all' ? 'disk' : what}`);
    node.harm = what === 'data' ? 'damaged' : 'wiped';
    if (what !== 'log') node.engine = new SimEngine({ durable: 'onFlush' });
    if (what === 'data') return;
    node.disk.wipe(what === 'log' ? 'wal' : '');
    node.shadow.lose();
    if (what === 'all') node.known = false;
  }

  /**
   * Whether enough other members durably know that this one has started, so that it must be refused if it returns
   * without its data. The sole founder of a cluster has nobody to ask when it restarts with its original flags.
   */
  isKnownForGood({ id, isFounder }: SimNode): boolean {
    if (isFounder && this.#initial.length === 1) return false;
    const others = this.roster.voters.filter((voter) => voter !== id);
    const knowing = others.filter((other) => {
      const engine = this.node(other)?.engine.crashCopy(Number.POSITIVE_INFINITY);
      const members = engine && new StateMachine(engine, { minLeaseTtlSeconds: 1 }).members();
      return members?.some((member) => member.id === id && member.clientUrls.length > 0);
    });
    return others.length > 0 && others.length - knowing.length < Math.ceil(others.length / 2);
  }

  /** An id for a member that is added. */
  nextId(): bigint {
    return BigInt(++this.#lastId);
  }

  #addNode(id: bigint, isFounder: boolean): SimNode {
    const { clockDrift, seed, writeMs } = this.settings;
    const prng = new Prng(`disk ${seed} ${id}`);
    const rate = 1 + clockDrift * (2 * prng.float() - 1);
    const node = new SimNode(id, prng, { rate, isFounder });
    node.disk.temper.writeMs = writeMs;
    this.nodes.push(node);
    this.machines.push(node);
    this.#disks.push(node.shadow);
    return node;
  }

  #boot(
    node: SimNode,
    life: Life,
    wal: Parameters<SimNode['shadow']['over']>[0],
    contents: WalContents,
  ): void {
    node.shadow.compare(contents);
    const joining = this.#joining(node);
    if (joining === 'unknown') return this.#end(node, life);
    const { process, snapshots } = life;
    const { scheduler, network, settings } = this;
    const isFormer = new Prng(`release ${settings.seed} ${node.id} ${node.lives}`).chance(
      settings.formerShare,
    );
    const transport = new SimTransport({
      id: node.id,
      isFormer,
      process,
      network,
      scheduler,
      snapshots,
      snapshotsOf: (id) => this.node(id)?.life?.snapshots,
    });
    const limits = settings.limits[node.lives % settings.limits.length] ?? {};
    let term = 0;
    const member = new Member({
      id: node.id,
      clusterId: 77n,
      isInstanceKey,
      name: `m${node.id}`,
      clientUrls: [`http://10.0.0.${node.id}:2379`],
      initialMembers: node.isFounder ? this.#initial : [],
      ...(joining && { joining }),
      membership: {
        strictReconfigCheck: settings.strictReconfigCheck,
        learnersMax: 1,
        computeMemberId: () => this.nextId(),
        unixSeconds: () => Math.floor(process.wallMs() / 1000),
      },
      heartbeatMs: HEARTBEAT_MS,
      electionMs: ELECTION_MS,
      quotaBytes: QUOTA_BYTES,
      watchProgressMs: 500,
      // Time stands still within a simulated turn, so only a budget of 0 ms makes watchers fall behind under load.
      ...(limits.applyBatchMax === 8 && { watchLimits: { sinksPerCheck: 2 } }),
      // The previous release renews no lease without a round, and does not expect that of its predecessor.
      limits: isFormer ? { ...limits, confirmationMs: 0 } : limits,
      clock: process,
      scheduler: slowScheduler(process, settings.turnMs),
      prng: new Prng(this.#prng.uint32()),
      engine: node.engine,
      wal: node.shadow.over(wal),
      walContents: contents,
      transport,
      snapshots,
      log: (level, text, fields) => {
        if (text === 'leader changed' && Number(fields?.term) > term) {
          term = Number(fields?.term);
          if (fields?.to === node.id.toString(16)) this.counts.elections++;
        }
        if (text === 'installing a snapshot') this.counts.snapshots++;
        this.note(
          `m${node.id} ${level === 'info' ? '' : `${level}: `}${text} ${this.timeline.fields(fields)}`,
        );
      },
      onFatal: (error) => this.#onThrow(node, process, error),
      onRemoved: () => this.#onRemoved(node),
    });
    this.history.follow(member);
    // The member has started, so it did not need the damaged data.
    if (node.harm === 'damaged') node.harm = undefined;
    life.member = member;
    life.transport = transport;
    const auth = simAuth(new Prng(`auth ${node.id} ${node.lives}`));
    life.api = localApi(member, { version: '3.6.5', quotaBytes: QUOTA_BYTES, auth });
    node.known = true;
    member.start();
    network.attach(transport);
    this.note(
      `m${node.id} runs, at entry ${member.applied} of ${contents.entries.at(-1)?.index ?? contents.compactedIndex}`,
    );
  }

  /** Handles a start that failed on the log or the data. It is a bug unless an injected fault explains it. */
  #refuse(node: SimNode, error: Error): void {
    const life = node.life as Life;
    const reason = reasonFor(node, error);
    if (reason) {
      this.note(`m${node.id} refuses to start: ${error.message}`);
      this.#end(node, life);
      node.refused = reason === 'harm';
      return;
    }
    this.fail(new Violation('fatal', `m${node.id} cannot open its log: ${error.message}`, error));
  }

  #onThrow(node: SimNode, process: SimProcess, thrown: unknown): void {
    const error = thrown as Error;
    if (error instanceof Violation) return this.fail(error);
    if (process.dead) return;
    const reason = reasonFor(node, error);
    if (!reason) {
      return this.fail(new Violation('fatal', `m${node.id} ended itself: ${error.message}`, error));
    }
    this.counts.fatal++;
    this.note(`m${node.id} ended itself: ${error.message}`);
    this.crash(node, 'process', 'ended itself');
    node.refused = reason === 'harm';
  }

  /** Returns another member's member list, for a joining member that has no data yet. */
  #joining(node: SimNode): readonly MemberInfo[] | 'unknown' | undefined {
    if (node.isFounder || !awaitsFirstSnapshot(node.engine)) return undefined;
    const tables = this.running().map(({ member }) => (member as Member).machine.members());
    const fitting = tables.filter((table) => table.some(({ id }) => id === node.id));
    const table = fitting.length > 0 ? this.#prng.pick(fitting) : [];
    const self = table.find(({ id }) => id === node.id);
    if (self && self.clientUrls.length > 0)
      throw new Error(`member ${node.id} has already been bootstrapped`);
    return self ? table : 'unknown';
  }

  #onRemoved(node: SimNode): void {
    if (!this.roster.leaving.has(node.id)) {
      this.fail(new Violation('fatal', `m${node.id} was told that it is a member no longer`));
    }
    this.scheduler.defer(() => {
      this.crash(node, 'process', 'removed');
      this.dismiss(node);
    });
  }

  #end(node: SimNode, life: Life): void {
    life.process.kill();
    this.network.detach(node.id);
    this.invariants.crashed(node.id);
    node.life = undefined;
  }

  /** Checks Raft's invariants after every step of a member. */
  #check(node: SimNode): void {
    const { member } = node;
    if (!member || this.over) return;
    try {
      this.invariants.check([member.raft], this.#disks);
      this.roster.observe(node, member);
    } catch (error) {
      if (error instanceof Violation) return this.fail(error);
      this.fail(new Violation('raft', (error as Error).message, error));
    }
  }
}

/** Returns the kind of injected fault that explains an error: a temporary one, or damage to the data. */
function reasonFor({ disk, harm }: SimNode, error: Error): 'harm' | 'passing' | undefined {
  const { message } = error;
  const isAboutData = error instanceof WalDamaged || /are missing|already been bootstrapped/.test(message);
  if (harm && isAboutData) return 'harm';
  if (disk.hasRotten && error instanceof SnapshotDamaged) return 'passing';
  if (disk.hasBeenFull && /ENOSPC|the disk is full/.test(message)) return 'passing';
  return disk.hasFailed && /EIO/.test(message) ? 'passing' : undefined;
}

/** One soak: members, load, disturbances and measures, from the start to the verdict. */
import { readFileSync } from 'node:fs';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { check, type SoakRun, type Verdict } from './checker.ts';
import { disturb, disturbancesIn } from './disturbances.ts';
import { Generators } from './generators.ts';
import { newRow, rowHead, summary } from './report.ts';
import { type Interval, MachineLoad, sampleMember } from './samples.ts';
import { MEMBERS, type Plan, planOf, type SoakSettings } from './settings.ts';

type SoakResult = {
  readonly run: SoakRun;
  readonly verdict: Verdict;
  /** Markdown. */
  readonly summary: string;
  /** What the members wrote, by name. */
  readonly logs: ReadonlyMap<string, string>;
};

type SoakOptions = {
  readonly settings: SoakSettings;
  /** As it is to stand in the summary. */
  readonly command: string;
  readonly print: (text: string) => void;
};

/** Descriptors of a process besides its sockets to watchers. */
const DESCRIPTORS_BESIDES = 1000;
/** Texts of the summary; what is beyond is counted. */
const VIOLATIONS_KEPT = 200;
/** After a fault, requests may fail and latencies are high for so long. */
const SETTLE_MS = 15_000;

/** Why so many watchers cannot be on this machine, or `undefined`. */
export function descriptorsMissing(watchers: number, limit: number): string | undefined {
  // A generator has half of the watchers, a member its share and, while another one is down, more.
  const needed = watchers / 2 + DESCRIPTORS_BESIDES;
  if (limit >= needed) return undefined;
  return `${watchers} watchers need ${Math.ceil(needed)} open files a process, and the hard limit is ${limit}: raise it (ulimit -Hn) or take fewer`;
}

/** Node raises its own soft limit to the hard one. */
function openFilesMax(): number {
  const hard = /^Max open files\s+\S+\s+(\S+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1];
  return hard === 'unlimited' ? Number.POSITIVE_INFINITY : Number(hard);
}

export async function soak(options: SoakOptions): Promise<SoakResult> {
  const { settings } = options;
  const missing = descriptorsMissing(settings.watchers, openFilesMax());
  if (missing !== undefined) throw new Error(missing);
  const plan = planOf(settings);
  const flags = [
    `--max-sockets=${settings.watchers + settings.registrations}`,
    `--election-timeout=${plan.electionMs}`,
    `--heartbeat-interval=${plan.electionMs / 10}`,
  ];
  const cluster = await startMuster(MEMBERS, { flags });
  const generators = new Generators(plan, cluster.endpoints);
  try {
    return await new Soak(options, cluster, generators).run();
  } finally {
    generators.kill();
    await cluster.close();
  }
}

class Soak {
  readonly #options: SoakOptions;
  readonly #plan: Plan;
  readonly #cluster: MusterCluster;
  readonly #generators: Generators;
  readonly #machine = new MachineLoad();
  readonly #intervals: Interval[] = [];
  readonly #violations: string[] = [];
  #violationsLeftOut = 0;
  readonly #notes: string[] = [];
  #disturbing = false;
  /** On the clock of the load: until then something is, or was just now, amiss by intent. */
  #disturbedUntilMs = 0;
  #startMs = performance.now();

  constructor(options: SoakOptions, cluster: MusterCluster, generators: Generators) {
    this.#options = options;
    this.#plan = planOf(options.settings);
    this.#cluster = cluster;
    this.#generators = generators;
  }

  async run(): Promise<SoakResult> {
    const { settings, command, print } = this.#options;
    print(`${settings.registrations} instances register`);
    await this.#generators.register();
    print(`${settings.watchers} watchers connect`);
    await this.#generators.watch();
    await this.#generators.run();
    print(`\n${rowHead()}`);
    await this.#load();
    print('the load ends; what is under way settles');
    for (const wrong of await this.#generators.settle()) this.#violated(wrong);
    await this.#compareHashes();
    await this.#sample();
    if (this.#violationsLeftOut > 0) this.#violations.push(`and ${this.#violationsLeftOut} more`);
    const { watchers, registrations } = settings;
    const run = { watchers, registrations, intervals: this.#intervals, violations: this.#violations };
    const verdict = check(run);
    const logs = new Map(this.#cluster.members.map((member) => [member.name, member.log()]));
    return { run, verdict, summary: summary({ settings, command, run, verdict, notes: this.#notes }), logs };
  }

  /** Samples at an even pace, while disturbances come at their times. */
  async #load(): Promise<void> {
    const lengthMs = this.#options.settings.minutes * 60_000;
    this.#startMs = performance.now();
    await this.#generators.report();
    this.#machine.look(this.#generators.sample());
    const disturbances = this.#disturbAll(lengthMs);
    for (let at = this.#plan.sampleMs; at <= lengthMs; at += this.#plan.sampleMs) {
      await this.#until(at);
      await this.#sample();
    }
    await disturbances;
  }

  async #disturbAll(lengthMs: number): Promise<void> {
    for (const [index, { atMs, kind }] of disturbancesIn(lengthMs).entries()) {
      await this.#until(atMs);
      this.#disturbing = true;
      try {
        this.#note(await disturb(this.#cluster, kind, index));
      } catch (error) {
        this.#violated(`${kind}: ${error instanceof Error ? error.message : String(error)}`);
      }
      this.#disturbing = false;
      this.#disturbedUntilMs = this.#elapsedMs() + SETTLE_MS;
    }
  }

  async #sample(): Promise<void> {
    const fromMs = (this.#intervals.at(-1)?.atSeconds ?? 0) * 1000;
    const [{ latency, counts, violations, failure, repair }, ...looks] = await Promise.all([
      this.#generators.report(),
      ...this.#cluster.members.map((member) => sampleMember(member)),
    ] as const);
    const disturbed = this.#disturbing || fromMs < this.#disturbedUntilMs;
    for (const text of violations) this.#violated(text);
    if (!disturbed && counts.failed > 0) this.#note(`${counts.failed} requests failed, such as ${failure}`);
    if (!disturbed && counts.repairs > 0)
      this.#note(`${counts.repairs} registrations put back, such as ${repair}`);
    this.#noticeEnded();
    const members = looks.filter((sample) => sample !== undefined);
    this.#intervals.push({
      atSeconds: this.#elapsedMs() / 1000,
      disturbed,
      members,
      latency,
      counts,
      ...this.#machine.look([...members, ...this.#generators.sample()]),
    });
    const row = newRow(this.#intervals);
    if (row !== undefined) this.#options.print(row);
  }

  /** A member that ends by itself is a finding, and the run cannot go on. */
  #noticeEnded(): void {
    if (this.#disturbing) return;
    for (const { name, process, log } of this.#cluster.members) {
      const how = process?.exitCode ?? process?.signalCode;
      if (how !== null && how !== undefined) {
        throw new Error(`${name} ended by itself with ${how}:\n${log().slice(-4000)}`);
      }
    }
  }

  /** All members have the same data at the same revision. */
  async #compareHashes(): Promise<void> {
    const { endpoints } = this.#cluster;
    const newest = await Promise.all(endpoints.map((url) => hashAt(url)));
    const revision = String(Math.min(...newest.map(({ header }) => Number(header.revision))));
    const hashes = (await Promise.all(endpoints.map((url) => hashAt(url, revision)))).map(({ hash }) => hash);
    if (new Set(hashes).size > 1)
      this.#violated(`hashes at revision ${revision} differ: ${hashes.join(', ')}`);
    else this.#note(`all members have hash ${hashes[0]} at revision ${revision}`);
  }

  #until(ms: number): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, Math.max(0, ms - this.#elapsedMs())));
  }

  #elapsedMs(): number {
    return performance.now() - this.#startMs;
  }

  #note(text: string): void {
    const noted = `${(this.#elapsedMs() / 60_000).toFixed(1)} min: ${text}`;
    this.#notes.push(noted);
    this.#options.print(noted);
  }

  #violated(text: string): void {
    if (this.#violations.length >= VIOLATIONS_KEPT) {
      this.#violationsLeftOut++;
      return;
    }
    this.#violations.push(text);
    this.#options.print(`VIOLATION: ${text}`);
  }
}

type Hashed = { readonly hash: number; readonly header: { readonly revision: string } };

/** Without a revision: at the newest. */
async function hashAt(url: string, revision?: string): Promise<Hashed> {
  const response = await fetch(`${url}/v3/maintenance/hashkv`, {
    method: 'POST',
    body: JSON.stringify({ revision }),
  });
  if (!response.ok) throw new Error(`hashkv: HTTP ${response.status}: ${await response.text()}`);
  return (await response.json()) as Hashed;
}

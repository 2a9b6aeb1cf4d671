/** Machines in network namespaces of their own, and the router between them that loses, delays and cuts. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { PYTHON } from './sandbox.ts';

const ROUTER = fileURLToPath(new URL('router.py', import.meta.url));
const SUBNET = '10.77.0';

/** What befalls packets on their way from one machine to another. Probabilities in [0, 1], times in milliseconds. */
export type Rule = {
  readonly cut?: boolean;
  readonly loss?: number;
  readonly duplicate?: number;
  readonly reorder?: number;
  readonly delayMs?: number;
  readonly jitterMs?: number;
  readonly bytesPerSecond?: number;
};

/** A direction between two places; a place is a machine's number from 0, or `network.clients`. */
export type Direction = readonly [from: number, to: number];

type Counter = 'passed' | 'cut' | 'lost' | 'duplicated' | 'reordered' | 'delayed' | 'overflowed';
type Counts = Partial<Record<Counter, number>>;
type Answer = { readonly id: number; readonly stats?: readonly (readonly [number, number, Counts])[] };

/** Rules that were laid over the network together. */
export type Layer = {
  /** Packets that met with the layer's fate since it was laid. */
  bitten(counter: Counter): Promise<number>;
  remove(): Promise<void>;
};

type Laid = { readonly directions: readonly Direction[]; readonly rule: Rule };

export class Network {
  /** The place of the clients: this process's own network. */
  readonly clients: number;
  readonly #router: ChildProcess;
  readonly #waiting = new Map<number, PromiseWithResolvers<Answer>>();
  readonly #layers = new Set<Laid>();
  #id = 0;

  private constructor(router: ChildProcess, machines: number) {
    this.#router = router;
    this.clients = machines;
    createInterface({ input: router.stdout as NodeJS.ReadableStream }).on('line', (line) => {
      const answer = JSON.parse(line) as Answer;
      this.#waiting.get(answer.id)?.resolve(answer);
      this.#waiting.delete(answer.id);
    });
    router.once('exit', () => {
      for (const { reject } of this.#waiting.values()) reject(new Error('the router ended'));
    });
  }

  /** Only inside a sandbox: it takes this process's network, and makes namespaces by name. */
  static async start(seed: string, machines: number): Promise<Network> {
    const devices = Array.from({ length: machines + 1 }, (_, i) => `tun${i}`);
    const router = spawn(PYTHON, [ROUTER, seed, ...devices], { stdio: ['pipe', 'pipe', 'inherit'] });
    const network = new Network(router, machines);
    await network.#ask({});
    ip('link', 'set', 'lo', 'up');
    for (const [i, device] of devices.entries()) {
      const inside = i === machines ? [] : ['-n', network.namespace(i)];
      if (i < machines) {
        ip('netns', 'add', network.namespace(i));
        ip('link', 'set', device, 'netns', network.namespace(i));
        ip(...inside, 'link', 'set', 'lo', 'up');
      }
      ip(...inside, 'addr', 'add', `${network.address(i)}/24`, 'dev', device);
      ip(...inside, 'link', 'set', device, 'up');
    }
    return network;
  }

  address(place: number): string {
    return `${SUBNET}.${place + 1}`;
  }

  namespace(machine: number): string {
    return `machine${machine}`;
  }

  /** Both ways between each of these and each of those. */
  between(these: readonly number[], those: readonly number[]): Direction[] {
    return this.towards(these, those).flatMap(([a, b]) => [[a, b] as const, [b, a] as const]);
  }

  /** One way, from each of these to each of those. */
  towards(these: readonly number[], those: readonly number[]): Direction[] {
    return these.flatMap((from) => those.filter((to) => to !== from).map((to) => [from, to] as const));
  }

  /** From here on the rule holds in these directions, together with what other layers say of them. */
  async lay(directions: readonly Direction[], rule: Rule): Promise<Layer> {
    const laid = { directions, rule };
    this.#layers.add(laid);
    const before = await this.#counts();
    await this.#apply(directions);
    return {
      bitten: async (counter) => {
        const now = await this.#counts();
        const count = (of: ReadonlyMap<string, Counts>, at: Direction) => of.get(String(at))?.[counter] ?? 0;
        return directions.reduce((sum, at) => sum + count(now, at) - count(before, at), 0);
      },
      remove: async () => {
        if (this.#layers.delete(laid)) await this.#apply(directions);
      },
    };
  }

  /** Packets that were carried, and what befell them, over all directions. */
  async totals(): Promise<Counts> {
    const totals: Counts = {};
    for (const counts of (await this.#counts()).values()) {
      for (const [name, count] of Object.entries(counts) as [Counter, number][]) {
        totals[name] = (totals[name] ?? 0) + count;
      }
    }
    return totals;
  }

  close(): void {
    this.#router.stdin?.end();
  }

  async #apply(directions: readonly Direction[]): Promise<void> {
    await this.#ask({ rules: directions.map((at) => [...at, this.#ruleOf(at)]) });
  }

  /** The worst of all layers. */
  #ruleOf([from, to]: Direction): Rule | null {
    const rules = [...this.#layers]
      .filter(({ directions }) => directions.some(([a, b]) => a === from && b === to))
      .map(({ rule }) => rule);
    if (rules.length === 0) return null;
    const most = (name: 'loss' | 'duplicate' | 'reorder' | 'delayMs' | 'jitterMs') =>
      Math.max(...rules.map((rule) => rule[name] ?? 0));
    const rates = rules.flatMap(({ bytesPerSecond }) => bytesPerSecond ?? []);
    return {
      cut: rules.some((rule) => rule.cut === true),
      loss: most('loss'),
      duplicate: most('duplicate'),
      reorder: most('reorder'),
      delayMs: most('delayMs'),
      jitterMs: most('jitterMs'),
      ...(rates.length > 0 && { bytesPerSecond: Math.min(...rates) }),
    };
  }

  async #counts(): Promise<ReadonlyMap<string, Counts>> {
    const { stats = [] } = await this.#ask({ stats: true });
    return new Map(stats.map(([from, to, counts]) => [`${from},${to}`, counts]));
  }

  #ask(command: object): Promise<Answer> {
    const id = ++this.#id;
    const answer = Promise.withResolvers<Answer>();
    this.#waiting.set(id, answer);
    this.#router.stdin?.write(`${JSON.stringify({ id, ...command })}\n`);
    return answer.promise;
  }
}

function ip(...args: readonly string[]): void {
  execFileSync('ip', args, { stdio: ['ignore', 'ignore', 'pipe'] });
}

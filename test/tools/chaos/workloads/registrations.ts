/** Services that register by the SDK before the faults, and must all be there after them. */
import type { Client, Registration } from '@muster/sdk';
import type { Cluster } from '../cluster.ts';
import { wait } from './pace.ts';

const TTL = '4s';
const SERVICE = 'chaos';
const POLL_MS = 200;

export class Registrations {
  readonly #registrations: readonly Registration[];
  readonly #cluster: Cluster;

  private constructor(registrations: readonly Registration[], cluster: Cluster) {
    this.#registrations = registrations;
    this.#cluster = cluster;
  }

  static async start(client: Client, count: number, cluster: Cluster): Promise<Registrations> {
    const registered = Array.from({ length: count }, (_, i) =>
      client.services.register({
        name: SERVICE,
        id: `s${i}`,
        url: `http://service${i}/`,
        ttl: TTL,
        shutdown: false,
      }),
    );
    const registrations = await Promise.all(registered);
    for (const registration of registrations) {
      registration.on('state', ({ state, cause }) => {
        if (state === 'registered') cluster.report.count('registrations back');
        if (state !== 'lost') return;
        cluster.report.count('registrations lost');
        cluster.report.note(`registration ${registration.id} lost: ${cause}`);
      });
    }
    return new Registrations(registrations, cluster);
  }

  /** All are confirmed, and every member lists exactly them, within the bound. */
  async allBack(boundMs: number): Promise<void> {
    const { report, machines } = this.#cluster;
    const end = performance.now() + boundMs;
    let missing = '';
    while (performance.now() < end) {
      const lost = this.#registrations.filter(({ state }) => state !== 'registered');
      const listed = await Promise.all(machines.map(({ clientUrl }) => listedAt(clientUrl)));
      const expected = this.#registrations.map(({ id }) => id).sort();
      missing = `${lost.map(({ id, state, lastError }) => `${id} ${state} ${lastError ?? ''}`)}; listed: ${listed.join(' | ')}`;
      if (lost.length === 0 && listed.every((ids) => String(ids) === String(expected))) return;
      await wait(POLL_MS);
    }
    report.violated('registration', `not all back ${boundMs} ms after the last fault: ${missing}`);
  }
}

async function listedAt(url: string): Promise<readonly string[]> {
  try {
    const response = await fetch(`${url}/v1/services/${SERVICE}/instances`, {
      signal: AbortSignal.timeout(2_000),
    });
    const { instances = [] } = (await response.json()) as { instances?: readonly { id: string }[] };
    return instances.map(({ id }) => id).sort();
  } catch (error) {
    return [String(error)];
  }
}

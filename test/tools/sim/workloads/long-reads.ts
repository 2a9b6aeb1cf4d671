import { prefixEnd, utf8 } from '@muster/base';
import type { EtcdApi, KeyValue } from '@muster/kv';
import { SimClient } from '../client.ts';
import type { SimCluster } from '../cluster.ts';
import type { SimNode } from '../node.ts';
import { Violation } from '../violation.ts';
import type { Workload } from '../workload.ts';

const PREFIX = utf8('table/');
/** With a small `readStepWeight`, reading this many keys takes many turns. */
const KEYS = Array.from({ length: 12 }, (_, i) => utf8(`table/${i}`));
const WRITE_EVERY_MS = 400;
const LOOK_MS = 4;
const CALL_MS = 400;

type Read = { readonly revision: number; readonly kvs: readonly KeyValue[] };

/**
 * Rewrites a table of keys with one transaction and compacts the old values away at once. It reads the table in slices
 * whenever the state may change under a reader: at every member during a rewrite, and at a member that installs a
 * snapshot. A read must find the whole table as one write left it.
 */
export class LongReads implements Workload {
  readonly #client: SimClient;
  readonly #reading = new Set<SimNode>();
  /** The revisions of the acknowledged writes. */
  readonly #written: number[] = [];
  #isRewriting = false;
  #reads = 0;

  constructor(cluster: SimCluster) {
    this.#client = new SimClient(cluster, 'long reads');
  }

  begin(untilMs: number): void {
    this.#rewriteLater(untilMs);
    this.#look(untilMs);
  }

  counts(): Record<string, number> {
    return { 'reads of a changing table': this.#reads };
  }

  #rewriteLater(untilMs: number): void {
    const client = this.#client;
    client.later(WRITE_EVERY_MS, () => {
      if (client.nowMs >= untilMs) return;
      this.#isRewriting = true;
      client.call(
        client.pickNode(),
        CALL_MS,
        (api) => this.#rewrite(api),
        () => {
          this.#isRewriting = false;
          this.#rewriteLater(untilMs);
        },
      );
    });
  }

  async #rewrite(api: EtcdApi): Promise<void> {
    const success = KEYS.map((key) => ({ type: 'put' as const, put: { key } }));
    const revision = (await api.txn({ compare: [], success, failure: [] })).header.revision as number;
    this.#written.push(revision);
    await api.compact({ revision });
  }

  #look(untilMs: number): void {
    const client = this.#client;
    client.later(LOOK_MS, () => {
      if (client.nowMs >= untilMs) return;
      for (const node of client.cluster.running()) {
        const isChanging = this.#isRewriting || node.member?.installer.busy;
        if (isChanging && !this.#reading.has(node)) this.#read(node);
      }
      this.#look(untilMs);
    });
  }

  #read(node: SimNode): void {
    const client = this.#client;
    const [what, read] = client.prng.pick(Object.entries(READS));
    this.#reading.add(node);
    client.call(node, CALL_MS, read, (outcome) => {
      this.#reading.delete(node);
      if (outcome.type !== 'ok') return;
      this.#reads++;
      const fault = tableFault(outcome.value, this.#written);
      if (fault === undefined) return;
      client.cluster.fail(new Violation('linearizability', `${what} at m${node.id} ${fault}`));
    });
  }
}

/** Returns what is wrong with a read, given the revisions at which the table is known to have been written. */
function tableFault({ revision, kvs }: Read, written: readonly number[]): string | undefined {
  const oldest = Math.max(0, ...written.filter((each) => each <= revision));
  if (kvs.length === 0 && oldest === 0) return undefined;
  const found = [...new Set(kvs.map((kv) => kv.modRevision))];
  const [first = 0] = found;
  if (kvs.length === KEYS.length && found.length === 1 && first >= oldest && first <= revision)
    return undefined;
  const expected = `all ${KEYS.length} from one revision between ${oldest} and ${revision}`;
  return `found ${kvs.length} keys of the table from revisions [${found.join(', ')}], expected ${expected}`;
}

/** The reads are serializable, because a member that installs a snapshot answers no others. */
const READS: Readonly<Record<string, (api: EtcdApi) => Promise<Read>>> = {
  async range(api) {
    const { header, kvs } = await api.range({ key: PREFIX, rangeEnd: prefixEnd(PREFIX), serializable: true });
    return { revision: header.revision as number, kvs };
  },
  async txn(api) {
    const success = KEYS.map((key) => ({ type: 'range' as const, range: { key, serializable: true } }));
    const { header, responses } = await api.txn({ compare: [], success, failure: [] });
    const kvs = responses.flatMap((response) => (response.type === 'range' ? response.range.kvs : []));
    return { revision: header.revision as number, kvs };
  },
};

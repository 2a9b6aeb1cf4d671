/** The registry at past revisions. */
import { LIMITS, Limiter } from '@muster/admission';
import { formatEpoch, KvError } from '@muster/contract';
import { type ScanLimits, type StoreContext, scan, startingOver } from '@muster/etcd';
import type { CallOptions, ResponseHeader } from '@muster/kv';
import { type Catalog, TIMEOUT_MS } from '../catalog/catalog.ts';
import { checkAccess, serviceSpan } from '../store/instances.ts';
import { Comparison } from './diff.ts';
import { findOldestRevision, listStepsAround } from './steps.ts';

export type HistoryQuery = {
  readonly ns: string;
  /** `*` stands for all services. */
  readonly service: string;
  /** The revision to look at. The default is the newest. */
  readonly at?: number | undefined;
  /** Ends the search with CANCELED. */
  readonly signal?: AbortSignal | undefined;
};

export class HistoryReader {
  readonly #context: StoreContext;
  readonly #catalog: Catalog;
  readonly #limits: ScanLimits;
  readonly #reads: Limiter;

  constructor(context: StoreContext, catalog: Catalog, limits: ScanLimits) {
    this.#context = context;
    this.#catalog = catalog;
    this.#limits = limits;
    this.#reads = new Limiter(LIMITS.historyReads, context.clock);
  }

  /** See `Registry.listHistory`. */
  list(query: HistoryQuery, call: CallOptions) {
    const context = this.#context;
    return this.#withPermit(call, async () => {
      const { header } = await checkAccess(context.api, query, call);
      const { point, options, newest } = this.#locate(query, header, call);
      // A compaction may pass the start of the search, though not the requested revision.
      const found = await startingOver(this.#limits, async () => {
        const oldest = await findOldestRevision(context, point, options);
        // A watch that starts in the future reports no progress.
        const isEmpty = point.at < oldest || oldest === newest;
        return { oldest, steps: isEmpty ? [] : await listStepsAround(context, point, oldest, options) };
      });
      if (point.at < found.oldest) throw buildCompactedError(point.at, found.oldest);
      // The search may have seen revisions that came after the first read.
      const revision = Math.max(newest, found.steps.at(-1)?.revision ?? 0);
      const result = { revision: point.at, newest: revision, epoch: options.epoch, ...found };
      return { header: { ...header, revision }, result };
    });
  }

  /** See `Registry.diffHistory`. */
  diff(query: HistoryQuery, call: CallOptions) {
    const context = this.#context;
    return this.#withPermit(call, async () => {
      const { header, snapshot, changedAt } = await this.#catalog.read(query, call);
      const { point, options, newest } = this.#locate(query, header, call);
      const comparison = new Comparison(point.ns, point.at);
      await context.inSlices(call, comparison.begin(snapshot));
      try {
        const past = { span: serviceSpan(point.ns, point.service), revision: point.at };
        // If nothing has changed since, one key shows whether the revision is retained.
        const wanted = point.at >= changedAt ? { ...past, limit: 1 } : past;
        for await (const slice of scan(context.api, wanted, this.#limits, call)) {
          if (formatEpoch(slice.header) !== options.epoch) throw new KvError('FOREIGN_EPOCH');
          await context.inSlices(call, comparison.add(slice.kvs));
        }
      } catch (thrown) {
        if (KvError.from(thrown).code !== 'COMPACTED') throw thrown;
        throw buildCompactedError(point.at, await findOldestRevision(context, point, options));
      }
      const differences = await context.inSlices(call, comparison.finish());
      return { header, result: { revision: point.at, newest, epoch: options.epoch, ...differences } };
    });
  }

  /** The wait for a permit and the work each get the call's timeout. */
  #withPermit<T>({ caller, timeoutMs = TIMEOUT_MS }: CallOptions, work: () => Promise<T>): Promise<T> {
    const timeoutError = () =>
      new KvError('DEADLINE', { detail: 'too many others are reading the history: try again' });
    return this.#reads.run(caller, work, { timeoutMs, timeoutError });
  }

  /** `header` is that of a linearizable read. Throws FUTURE_REVISION if the query is ahead of it. */
  #locate({ ns, service, signal, ...query }: HistoryQuery, header: ResponseHeader, call: CallOptions) {
    const newest = header.revision ?? 0;
    const at = query.at || newest;
    if (at > newest) {
      const detail = `query /at: ${at} given, but the store is at ${newest}: omit it to start at the newest revision`;
      throw new KvError('FUTURE_REVISION', { detail, extra: { revision: newest } });
    }
    const deadlineMs = this.#context.clock.nowMs() + (call.timeoutMs ?? TIMEOUT_MS);
    return {
      newest,
      point: { ns, service, at },
      options: { call, epoch: formatEpoch(header), deadlineMs, signal },
    };
  }
}

function buildCompactedError(at: number, compactRevision: number): KvError {
  const detail = `revision ${at} is compacted: ask about ${compactRevision} or a later one`;
  return new KvError('COMPACTED', { detail, extra: { compactRevision } });
}

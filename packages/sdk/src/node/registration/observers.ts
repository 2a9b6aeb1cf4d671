/** The wait of a drain for the callers of a service, which an instance and `ctl service drain` share. */
import { sleep } from '@muster/base';
import type { ObserverList } from '@muster/contract';
import { toMusterError } from '../../core/errors.ts';
import { OBSERVERS_GRACE_MS, OBSERVERS_POLL_MS } from '../../core/limits.ts';
import { getJson, type RestClient } from '../../transport/rest-client.ts';
import { foregroundClock } from '../process/node-clock.ts';

/** Lists the callers of the service and whether each had seen the drain. */
export type DrainReport = Omit<ObserverList, 'service' | 'revision'>;

export const createEmptyReport = (why: string): DrainReport => ({
  allSeen: false,
  seen: 0,
  waiting: 0,
  unknown: [why],
  observers: [],
});

/**
 * Waits until the callers of a service have seen its changes so far, but at most for `timeoutMs` or until `cut` fires. The polls
 * are short, so that one frozen member cannot block the drain. `onReport` gets the result of each poll. The wait never
 * rejects: the report names a failed poll under `unknown`.
 */
export async function pollObservers(
  restClient: RestClient,
  service: string,
  timeoutMs: number,
  cut: AbortSignal,
  onReport?: (report: DrainReport) => void,
): Promise<DrainReport> {
  const endMs = foregroundClock.nowMs() + timeoutMs;
  const path = `/v1/services/${encodeURIComponent(service)}/observers`;
  let report = createEmptyReport('the observers were not queried');
  let revision = '';
  for (let leftMs = timeoutMs; leftMs > 0 && !cut.aborted; leftMs = endMs - foregroundClock.nowMs()) {
    const heldMs = Math.ceil(Math.min(leftMs, OBSERVERS_POLL_MS));
    try {
      const options = { timeout: heldMs + OBSERVERS_GRACE_MS, signal: cut };
      const list = await getJson<ObserverList>(restClient, `${path}?wait=${heldMs}ms${revision}`, options);
      const { service: _, revision: asked, ...found } = list;
      report = found;
      onReport?.(report);
      // Later polls keep this revision, so that changes to other instances do not extend the wait.
      revision = `&revision=${asked}`;
    } catch (error) {
      return { ...report, allSeen: false, unknown: [...report.unknown, toMusterError(error).message] };
    }
    if (report.waiting > 0 || report.reconnecting) continue;
    if (!report.memberSilent) break;
    // The callers of that member go on calling until they have moved, and the registry does not hold a poll for them.
    await sleep(foregroundClock, Math.min(OBSERVERS_POLL_MS, endMs - foregroundClock.nowMs()), cut);
  }
  return report;
}

/** Returns how long an instance goes on serving for the callers that acknowledge nothing, within a drain's `timeoutMs`. */
export const computeLingerMs = ({ linger = 0 }: DrainReport, timeoutMs: number): number =>
  Math.min(1000 * linger, timeoutMs);

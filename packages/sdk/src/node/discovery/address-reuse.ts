import type { Timer } from '@muster/base';
import { type InstancesAtUrls, socketAddress } from '@muster/contract';
import type { Off } from '@muster/contract/client';
import { isSuccessor, type KnownInstance, PROBE_INTERVAL_MS, type RetainingSource } from '@muster/services';
import { ADDRESS_REUSE_CHECK, CALL_TIMEOUT_MS, RENEW_AFTER } from '../../core/limits.ts';
import { getJson, type RestClient } from '../../transport/rest-client.ts';
import { nodeClock } from '../process/node-clock.ts';

/**
 * Asks the registry whether another instance has the address of a suspect, and ends the suspect if so. A probe cannot
 * tell, because the successor accepts connections too. If the registry does not respond or refuses, the suspects stay.
 */
export function watchAddressReuse(source: RetainingSource, restClient: RestClient): Off {
  /** The URLs that were asked for, with the time of that, and since when another instance has been seen there. */
  let asked = new Map<string, { readonly atMs: number; readonly sharedSinceMs: number | undefined }>();
  let isEnded = false;
  const getSuspects = () => (isEnded ? [] : source.suspects);
  let timer: Timer | undefined;
  let isBusy = false;
  const check = async () => {
    isBusy = true;
    const atMs = nodeClock.nowMs();
    const suspects = getSuspects();
    const urls = new Set(suspects.map(({ url }) => url));
    asked = new Map([...asked].filter(([url]) => urls.has(url)));
    const isDue = ({ url = '' }: KnownInstance) => {
      const last = asked.get(url);
      return !last || last.sharedSinceMs !== undefined || atMs - last.atMs >= PROBE_INTERVAL_MS;
    };
    for (const due = suspects.filter(isDue); due.length > 0;) {
      const some = due.splice(0, ADDRESS_REUSE_CHECK.urls);
      const registered = await listRegisteredAt(some, restClient);
      for (const suspect of some) {
        const { url = '' } = suspect;
        const others = registered.filter(
          (instance) => !instance.cluster && socketAddress(instance.url ?? '') === socketAddress(url),
        );
        const sharedSinceMs = asked.get(url)?.sharedSinceMs ?? atMs;
        if (
          others.some(
            (other) => isSuccessor(other, suspect) || hasOutlived(other, suspect, atMs - sharedSinceMs),
          )
        )
          source.reportConnectionRefused(suspect);
        asked.set(url, { atMs, sharedSinceMs: others.length > 0 ? sharedSinceMs : undefined });
      }
    }
    timer = getSuspects().length > 0 ? nodeClock.schedule(ADDRESS_REUSE_CHECK.pauseMs, check) : undefined;
    isBusy = timer !== undefined;
    if (!isBusy) asked.clear();
  };
  source.suspectsChanged.add(() => {
    if (!isBusy && getSuspects().length > 0) void check();
  });
  return () => {
    isEnded = true;
    if (timer) nodeClock.cancel(timer);
  };
}

/** Another name of the suspect's own server was registered at about the same time, and expires soon after it. */
function hasOutlived(other: KnownInstance, { ttl = 0 }: KnownInstance, outlivedMs: number): boolean {
  const longerSeconds = Math.max(0, (other.ttl ?? 0) - ttl);
  return outlivedMs > (longerSeconds + ttl * RENEW_AFTER) * 1000;
}

async function listRegisteredAt(
  suspects: readonly KnownInstance[],
  restClient: RestClient,
): Promise<readonly KnownInstance[]> {
  const query = suspects.map(({ url = '' }) => `url=${encodeURIComponent(`tcp://${socketAddress(url)}`)}`);
  try {
    const path = `/v1/instances?${query.join('&')}`;
    return (await getJson<InstancesAtUrls>(restClient, path, { timeout: CALL_TIMEOUT_MS })).instances;
  } catch {
    return [];
  }
}

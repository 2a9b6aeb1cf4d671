import type { Lanes } from '@muster/contract';
import type { Logger } from '../../core/events.ts';
import type { Registration } from '../../services/services.ts';
import { getJson, type RestClient } from '../../transport/rest-client.ts';

/** The pause between two checks doubles, but stays below the five minutes for which the registry keeps traffic. */
const PAUSE_MS = { first: 10_000, max: 240_000 };
const REMEDY = 'Each service must pass on baggage or tracestate, and callers must reach this instance';

/** Warns that an instance in a lane gets no requests, and again whenever the reason changes, until its first request is reported. */
export function warnOfIdleLane(own: Registration, lane: string, rest: RestClient, logger: Logger): void {
  let said = '';
  const check = async (pauseMs: number) => {
    if (own.state === 'gone') return;
    const lanes = await getJson<Lanes>(rest, '/v1/lanes?traffic=true').catch(() => undefined);
    const { calls, status, url, lastReached } =
      lanes?.instances.find((it) => it.lane === lane && it.service === own.name && it.id === own.id) ?? {};
    if (calls) return;
    const last = lastReached?.join(', ') || 'no service';
    const text = `Muster: ${own.name} gets no requests in the lane ${lane}, whose reported requests last reached ${last}. ${REMEDY}`;
    if (calls === 0 && url && status !== 'starting' && text !== said) {
      logger.warn(text);
      said = text;
    }
    setTimeout(check, pauseMs, Math.min(2 * pauseMs, PAUSE_MS.max)).unref();
  };
  setTimeout(check, PAUSE_MS.first, PAUSE_MS.first).unref();
}

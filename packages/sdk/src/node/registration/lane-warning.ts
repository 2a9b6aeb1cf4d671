import type { Lanes } from '@muster/contract';
import type { Registration } from '../../services/services.ts';
import { getJson, type RestClient } from '../../transport/rest-client.ts';

/** The pause between two checks doubles, but stays below the five minutes for which the registry keeps traffic. */
const PAUSE_MS = { first: 10_000, max: 240_000 };

/** Warns that an instance in a lane gets no requests, and again whenever the reason changes, until its first request is reported. */
export function warnOfIdleLane(
  own: Registration,
  lane: string,
  rest: RestClient,
  warn: (text: string) => void,
) {
  let said = '';
  const check = async (pauseMs: number) => {
    if (own.state === 'gone') return;
    const lanes = await getJson<Lanes>(rest, '/v1/lanes?traffic=true').catch(() => undefined);
    const { calls, lastReached = [] } =
      lanes?.instances.find((it) => it.lane === lane && it.service === own.name && it.id === own.id) ?? {};
    if (calls) return;
    const text = `gets no requests in the lane ${lane}. ${explainIdleLane(own.name, lane, lastReached)}`;
    if (calls === 0 && text !== said) warn((said = text));
    setTimeout(check, pauseMs, Math.min(2 * pauseMs, PAUSE_MS.max)).unref();
  };
  setTimeout(check, PAUSE_MS.first, PAUSE_MS.first).unref();
}

function explainIdleLane(service: string, lane: string, lastReached: readonly string[]): string {
  if (lastReached.length === 0) return `No caller has reported any: send baggage: muster-lane=${lane}`;
  const remedy = lastReached.includes(service)
    ? 'Check that this instance is healthy, and that callers can connect to its address'
    : 'Each service must pass on the header baggage, or traceparent and tracestate';
  return `The lane's requests last reached ${lastReached.join(', ')}. ${remedy}`;
}

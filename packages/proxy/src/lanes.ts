/** Decides which lane a request's headers name when the request goes on. */
import { unescape as decode } from 'node:querystring';
import type { MessageHead } from './exchange.ts';

/** The `lane` of the host replaces the lane of the headers. Without `allowsLanes`, the headers lose their lane in any case. */
export function applyLane({ headers }: MessageHead, lane: string | undefined, allowsLanes: boolean): void {
  if (lane || !allowsLanes) removeLane(headers);
  if (lane) headers.push('baggage', `muster-lane=${lane}`);
}

/** Removes the lane from `baggage` and `tracestate`. Their other members stay. */
function removeLane(headers: string[]): void {
  for (let i = headers.length - 2; i >= 0; i -= 2) {
    if (!/^(?:baggage|tracestate)$/i.test(headers[i] as string)) continue;

    const members = (headers[i + 1] as string).split(',');
    // OpenTelemetry would decode `muster%2Dlane`, and pass it on as a lane.
    const others = members.filter((member) => !decode(member).includes('muster-lane'));

    if (others.length > 0) headers[i + 1] = others.join();
    else headers.splice(i, 2);
  }
}

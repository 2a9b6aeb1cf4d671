/**
 * A request names its lane in two headers of the W3C, because some tracers pass on only one of them: `baggage`
 * (https://www.w3.org/TR/baggage/) and `tracestate` (https://www.w3.org/TR/trace-context/).
 */
import { randomBytes } from 'node:crypto';
import { isLaneName } from '@muster/contract';

type GetHeader = (name: string) => string | undefined;

const LANE = /(?:^|,)[ \t]*muster-lane[ \t]*=[ \t]*([^,; \t]*)/;
/** Datadog's tracers drop the whole baggage if one member has no value. */
const HAS_VALUE = /^[^=]+=[ \t]*[^; \t]/;
const TRACEPARENT = /^(?!ff)[\da-f]{2}-(?!0{32})[\da-f]{32}-(?!0{16})[\da-f]{16}-[\da-f]{2}(?:-|$)/;
/** Tracers drop a `tracestate` that has more members. */
const TRACESTATE_MEMBERS_MAX = 32;

/** Returns the lane that a request names, if any. An empty or invalid name gives `''`, which asks for the ordinary instances. */
export function readLane(getHeader: GetHeader): string | undefined {
  const lane = (LANE.exec(getHeader('baggage') ?? '') ?? LANE.exec(getHeader('tracestate') ?? ''))?.[1];
  return lane === undefined || isLaneName(lane) ? lane : '';
}

/** Returns the members of either header with `lane` first, or without a lane for `''`. */
export function replaceLane(header: string | undefined, lane: string): string[] {
  const others = (header ?? '').split(',').filter((member) => HAS_VALUE.test(member) && !LANE.test(member));
  return (lane ? [`muster-lane=${lane}`, ...others] : others).map((member) => member.trim());
}

/** Returns the headers that replace a request's own to put it in `lane`, or in none for `''`. An empty value removes its header. */
export function buildLaneHeaders(getHeader: GetHeader, lane: string): Record<string, string> {
  const baggage = replaceLane(getHeader('baggage'), lane).join();
  const tracestate = replaceLane(getHeader('tracestate'), lane).slice(0, TRACESTATE_MEMBERS_MAX).join();
  if (!lane || TRACEPARENT.test(getHeader('traceparent') ?? '')) return { baggage, tracestate };
  // Tracers read `tracestate` only beside a `traceparent`, and record no spans below a parent that is not sampled.
  const traceparent = `00-${randomBytes(16).toString('hex')}-${randomBytes(8).toString('hex')}-01`;
  return { baggage, tracestate, traceparent };
}

/**
 * A request names its lane in two headers of the W3C, because some tracers pass on only one of them: `baggage`
 * (https://www.w3.org/TR/baggage/) and `tracestate` (https://www.w3.org/TR/trace-context/).
 */
import { isLaneName } from '@muster/contract';

type GetHeader = (name: string) => string | undefined;

/** The headers that place a request in a trace. */
export type TraceContext = {
  /** It is valid, has the version 00, and has no flag but `SAMPLED`. */
  readonly traceparent: string;
  /** The tracers' own members, which travel with the `traceparent`. */
  readonly tracestate?: string | undefined;
};

const LANE = /(?:^|,)[ \t]*muster-lane[ \t]*=[ \t]*([^,; \t]*)/;
/** Datadog's tracers drop the whole baggage if one member has no value. */
const HAS_VALUE = /^[^=]+=[ \t]*[^; \t]/;
const TRACEPARENT = /^(?!ff)[\da-f]{2}-((?!0{32})[\da-f]{32}-(?!0{16})[\da-f]{16})-([\da-f]{2})(?:-|$)/;
/** Only this flag is sent on. OpenTelemetry also sets `random`, for which Brave and New Relic for Python drop the trace and its lane. */
const SAMPLED = 0x01;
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

/**
 * Returns the headers that replace a request's own to put it in `lane`, or in none for `''`. An empty value removes its header.
 *
 * Tracers read `tracestate` only beside a `traceparent`. So a request in a lane that has none joins `fallback`, or else begins a trace.
 */
export function buildLaneHeaders(
  getHeader: GetHeader,
  lane: string,
  fallback?: TraceContext,
): Record<string, string> {
  const baggage = replaceLane(getHeader('baggage'), lane).join();
  const ownState = getHeader('tracestate');
  if (!lane) return { baggage, tracestate: buildTracestate([ownState], lane) };

  const { traceparent, tracestate } = readTraceContext(getHeader) ?? fallback ?? beginTrace();
  return { baggage, tracestate: buildTracestate([tracestate, ownState], lane), traceparent };
}

/** Returns the trace of a request, if it has a valid `traceparent`. The last of several counts, because tracers append theirs. */
export function readTraceContext(getHeader: GetHeader): TraceContext | undefined {
  const lines = getHeader('traceparent')?.split(',') ?? [];
  const match = lines.map((line) => TRACEPARENT.exec(line.trim())).findLast(Boolean);
  if (!match) return undefined;

  const [, ids, flags] = match;
  const sampled = Number(`0x${flags}`) & SAMPLED;
  return { traceparent: `00-${ids}-0${sampled}`, tracestate: getHeader('tracestate') };
}

/** The trace is sampled, because tracers record no spans below a parent that is not. */
function beginTrace(): TraceContext {
  const drawId = (bytes: number) =>
    Buffer.from(crypto.getRandomValues(new Uint8Array(bytes))).toString('hex');
  return { traceparent: `00-${drawId(16)}-${drawId(8)}-01` };
}

/** Merges lists of members. A repeated key makes a `tracestate` invalid, so each key keeps only its last value. */
function buildTracestate(lists: readonly (string | undefined)[], lane: string): string {
  const members = replaceLane(lists.join(), lane);
  const byKey = new Map(members.map((member) => [member.split('=', 1)[0], member]));
  return [...byKey.values()].slice(0, TRACESTATE_MEMBERS_MAX).join();
}

/** The bytes of a load probe and of its answer. docs/reference/load-probes.md specifies them. */

export const LOAD_PROBE = { method: 'OPTIONS', path: '/.well-known/muster-load' } as const;

export type LoadReport = {
  /** The requests that the instance is working on or has queued, from all callers. */
  readonly requests: number;
  /** About how many milliseconds a call has lately lost by arriving at a busy moment. It is 0 if requests do not queue. */
  readonly waitMs: number;
};

export const formatProbe = (host: string): string =>
  `${LOAD_PROBE.method} ${LOAD_PROBE.path} HTTP/1.1\r\nhost: ${host}\r\n\r\n`;

/** Without a report, the answer declines. */
export function formatAnswer(report: LoadReport | undefined): string {
  const field = report
    ? `muster-load: requests=${report.requests}, wait=${Math.round(report.waitMs)}\r\n`
    : '';
  return `HTTP/1.1 204 No Content\r\n${field}\r\n`;
}

const FIELD = /\r\nmuster-load:([^\r]*)/i;
const REQUESTS = /(?:^|,)\s*requests=(\d{1,9})\s*(?:,|$)/;
const WAIT = /(?:^|,)\s*wait=(\d{1,9}(?:\.\d+)?)\s*(?:,|$)/;

/** Takes the head of a response. Returns `undefined` if it declines or is malformed. */
export function parseAnswer(head: string): LoadReport | undefined {
  const field = (head.startsWith('HTTP/1.1 204') && FIELD.exec(head)?.[1]) || '';
  const requests = REQUESTS.exec(field)?.[1];
  const wait = WAIT.exec(field)?.[1];
  return requests && wait ? { requests: Number(requests), waitMs: Number(wait) } : undefined;
}

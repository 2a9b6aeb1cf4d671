const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };

/**
 * Parses Muster's own durations, such as `500ms`, `30s`, `1.5m` or `1h`, into milliseconds without rounding. Returns `undefined`
 * for anything else. The flags that come from etcd have Go's grammar instead (`go-duration.ts`).
 */
export function readDurationMs(text: string): number | undefined {
  const match = /^(\d+(?:\.\d+)?)(ms|s|m|h)$/.exec(text);
  return match ? Number(match[1]) * (UNIT_MS[match[2] as string] as number) : undefined;
}

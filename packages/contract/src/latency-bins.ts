import { LATENCY_SKETCH } from './ws-frames.ts';

const { relativeAccuracy, lastBin } = LATENCY_SKETCH;
const BINS_PER_LOG = 1 / Math.log((1 + relativeAccuracy) / (1 - relativeAccuracy));

/** Returns the index of a latency in `ReportRow.latency`. */
export function findLatencyBin(latencyMs: number): number {
  const microseconds = Math.max(1, latencyMs * 1000);
  return Math.min(Math.ceil(Math.log(microseconds) * BINS_PER_LOG), lastBin);
}

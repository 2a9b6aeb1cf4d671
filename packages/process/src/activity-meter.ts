/** Tells from a process's garbage collections how busy the process is, so that an idle process needs no timer. */

/** The CPU time of a start, which does not count as load. A member needs about half of it on a slow virtual machine. */
const START_CPU_MS = 3000;
/** The load is measured whenever the process has used this much more CPU time. */
const SAMPLE_CPU_MS = 250;

/** Holds the load of the last sample after the process's start. Both rates are 0 until there is such a sample. */
export class ActivityMeter {
  /** The share of one core that the process used in the last sample. */
  cpuShare = 0;
  /** The rate of garbage collections in the last sample. */
  collectionsPerSecond = 0;
  #sample = { startMs: 0, startCpuMs: 0, collections: 0 };

  /** Records `count` collections. `cpuMs` is the CPU time that the process has used so far, and `nowMs` is its age. */
  recordCollections(count: number, cpuMs: number, nowMs: number): void {
    const sample = this.#sample;
    sample.collections += count;
    if (cpuMs - sample.startCpuMs < SAMPLE_CPU_MS) return;

    this.#sample = { startMs: nowMs, startCpuMs: cpuMs, collections: 0 };
    if (cpuMs < START_CPU_MS) return;

    this.cpuShare = (cpuMs - sample.startCpuMs) / (nowMs - sample.startMs);
    this.collectionsPerSecond = (1000 * sample.collections) / (nowMs - sample.startMs);
  }
}

import { Worker } from 'node:worker_threads';
import { KvError } from '@muster/contract';
import type { TaskReply, TaskRequest } from './messages.ts';

export type ThreadLimits = {
  /** The CPU time of one task. Elapsed time would let a busy machine refuse a valid text. */
  readonly cpuMs: number;
  /** The size of the thread's heap. */
  readonly heapMib: number;
  /** The thread ends after this long without a task. */
  readonly idleMs: number;
};

type Job = {
  readonly question: TaskRequest;
  readonly answered: PromiseWithResolvers<TaskReply>;
  /** The thread's CPU time when it was first seen to run this job. */
  startCpuMs?: number;
};

const PATROL_MS = 100;
const MIB = 2 ** 20;

/** A worker thread that exists while it has work, and is replaced if a task exceeds a limit. It keeps no process alive. */
export class TaskThread {
  readonly #limits: ThreadLimits;
  /** The jobs that the thread has been sent. It runs the first. Whoever calls `ask` bounds their number. */
  readonly #jobs: Job[] = [];
  #worker: Worker | undefined;
  #patrol: NodeJS.Timeout | undefined;
  #answeredAtMs = 0;

  constructor(limits: ThreadLimits) {
    this.#limits = limits;
  }

  /** Rejects with UNPROCESSABLE if the task exceeds a limit. */
  ask(question: TaskRequest): Promise<TaskReply> {
    const answered = Promise.withResolvers<TaskReply>();
    this.#send({ question, answered });
    return answered.promise;
  }

  #send({ question, answered }: Job): void {
    try {
      this.#worker ??= this.#start();
      this.#worker.postMessage(question);
      this.#jobs.push({ question, answered });
    } catch (error) {
      answered.reject(error);
    }
  }

  #start(): Worker {
    const worker = new Worker(new URL('./config-tasks.worker.ts', import.meta.url), {
      resourceLimits: { maxOldGenerationSizeMb: this.#limits.heapMib },
      execArgv: [],
      // Without these, Node would connect the thread to the streams of the server's log.
      stdout: true,
      stderr: true,
    });
    worker.on('message', (answer: TaskReply) => {
      if (worker !== this.#worker) return;
      this.#answeredAtMs = performance.now();
      this.#jobs.shift()?.answered.resolve(answer);
    });
    worker.on('error', (error: NodeJS.ErrnoException) => {
      if (worker !== this.#worker) return;
      this.#failFirst(error.code === 'ERR_WORKER_OUT_OF_MEMORY' ? this.#refuse('memory') : error);
    });
    worker.unref();

    this.#patrol = setInterval(() => void this.#inspect(worker), PATROL_MS).unref();
    return worker;
  }

  async #inspect(worker: Worker): Promise<void> {
    const [job] = this.#jobs;
    if (!job) {
      if (performance.now() - this.#answeredAtMs >= this.#limits.idleMs) this.#stop();
      return;
    }

    // A thread that is starting or ending cannot be measured.
    const usage = await measureUsage(worker).catch(() => undefined);
    if (!usage || job !== this.#jobs[0]) return;

    job.startCpuMs ??= usage.cpuMs;
    if (usage.cpuMs - job.startCpuMs > this.#limits.cpuMs) this.#failFirst(this.#refuse('time'));
    // An operator's `--max-old-space-size` overrides the thread's `resourceLimits`.
    else if (usage.heapMib > this.#limits.heapMib) this.#failFirst(this.#refuse('memory'));
  }

  #refuse(lack: 'time' | 'memory'): KvError {
    const { cpuMs, heapMib } = this.#limits;
    const limit = lack === 'time' ? `${cpuMs / 1000} s of CPU time` : `${heapMib} MiB of memory`;
    const detail = `a server spends at most ${limit} on a configuration, and this one needs more: make it smaller or simpler`;
    return new KvError('UNPROCESSABLE', { detail });
  }

  /** Ends the thread with the job that it runs, and gives the other jobs to a new one. */
  #failFirst(error: Error): void {
    const [first, ...others] = this.#jobs.splice(0);
    this.#stop();
    first?.answered.reject(error);
    for (const job of others) this.#send(job);
  }

  #stop(): void {
    clearInterval(this.#patrol);
    void this.#worker?.terminate();
    this.#worker = undefined;
  }
}

async function measureUsage(worker: Worker): Promise<{ cpuMs: number; heapMib: number }> {
  const heap = await worker.getHeapStatistics();
  const cpu = await worker.cpuUsage();
  return { cpuMs: (cpu.user + cpu.system) / 1000, heapMib: heap.used_heap_size / MIB };
}

import { openSync } from 'node:fs';
import { StartRefused } from '@muster/process';
import { type DestinationStream, type Level, type Logger, multistream, pino, stdTimeFunctions } from 'pino';
import { LogOutput } from './log-output.ts';

export type { Level, Logger } from 'pino';

type LogOptions = {
  readonly level: Level;
  readonly format: 'json' | 'console';
  /** `stderr`, `stdout`, or paths of files, which are appended to. */
  readonly outputs: readonly string[];
};

/** Logs one JSON object per line, or tab-separated text. Throws `StartRefused` if a file cannot be opened. */
export function createLogger({ level, format, outputs }: LogOptions): Logger {
  const streams = outputs.map((output) => {
    const asWanted = format === 'console' ? forPeople : (line: string) => line;
    const to = new LogOutput(openOutput(output), (lines, reason) => asWanted(lostLines(lines, reason)));
    return { level, stream: { write: (line: string) => to.write(asWanted(line)) } };
  });
  return pino(
    {
      level,
      base: { pid: process.pid },
      timestamp: stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    streams.length === 1 ? (streams[0]?.stream as DestinationStream) : multistream(streams),
  );
}

function openOutput(output: string): number {
  // Accessing Node's stream makes a pipe non-blocking. Otherwise a stalled reader would block the process.
  if (output === 'stderr') return process.stderr.fd;
  if (output === 'stdout') return process.stdout.fd;
  try {
    return openSync(output, 'a');
  } catch (error) {
    throw new StartRefused(`couldn't open sink ${JSON.stringify(output)}: ${(error as Error).message}`);
  }
}

/** Formats the warning about lost lines as the logger would. */
function lostLines(lines: number, reason: string): string {
  const time = new Date().toISOString();
  const msg = 'lines of this log were lost';
  return `${JSON.stringify({ level: 'warn', time, pid: process.pid, lines, reason, msg })}\n`;
}

/** Converts a JSON line to etcd's console format: time, level, message and fields, separated by tabs. */
function forPeople(line: string): string {
  const { level, time, pid: _, msg, ...rest } = JSON.parse(line) as Record<string, unknown>;
  const fields = Object.keys(rest).length === 0 ? '' : `\t${JSON.stringify(rest)}`;
  return `${time}\t${level}\t${msg ?? ''}${fields}\n`;
}

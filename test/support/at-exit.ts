/** What a test starts or writes must not outlive it, however its process ends. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const cleanups = new Set<() => void>();
let listening = false;

/** Runs the synchronous `clean` on exit or on a fatal signal. Returns a function that unregisters it. */
export function atExit(clean: () => void): () => void {
  if (!listening) listen();
  cleanups.add(clean);
  return () => void cleanups.delete(clean);
}

function listen(): void {
  listening = true;
  process.once('exit', cleanUp);
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => {
      cleanUp();
      // An open client of the SDK listens too, and leaves the end of the process to this listener.
      process.kill(process.pid, signal);
    });
  }
}

/** Undoes the newest first, so that a program has been killed before the directory in which it writes is removed. */
function cleanUp(): void {
  for (const clean of [...cleanups].reverse()) clean();
  cleanups.clear();
}

/** Creates an empty directory `muster-<name>-...` in `under`, which is removed when the process ends. */
export function temporaryDirectory(name: string, under: string = tmpdir()): string {
  const path = mkdtempSync(join(under, `muster-${name}-`));
  // A program that was just killed may still finish creating a file.
  atExit(() => rmSync(path, { recursive: true, force: true, maxRetries: 3 }));
  return path;
}

import { onAbort } from '@muster/base';

/**
 * Runs `run` with a signal that fires when either of the two does. Unlike `AbortSignal.any`, it leaves nothing behind on
 * the application's signal, which may live as long as the process.
 */
export async function withAnySignal<T>(
  own: AbortSignal,
  given: AbortSignal | undefined,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const either = new AbortController();
  const offs = [given, own].map((source) => onAbort(source, () => either.abort(source?.reason)));
  try {
    return await run(either.signal);
  } finally {
    for (const off of offs) off();
  }
}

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
  const sources = given ? [given, own] : [own];
  const pass = () => {
    const fired = sources.find((source) => source.aborted);
    if (fired) either.abort(fired.reason);
  };
  for (const source of sources) source.addEventListener('abort', pass);
  pass();
  try {
    return await run(either.signal);
  } finally {
    for (const source of sources) source.removeEventListener('abort', pass);
  }
}

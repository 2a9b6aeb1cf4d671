/**
 * Coverage marks name rare branches that correctness depends on, so that a test can require that one was taken. Without
 * them, random tests could stop reaching such a branch and nobody would notice. Modelled on TigerBeetle's
 * `src/testing/marks.zig` and on FoundationDB's `CODE_PROBE`.
 */

type Listener = (name: string) => void;

/** Absent while nobody listens, so that a mark costs one comparison then. */
let listeners: ReadonlySet<Listener> | undefined;

/** Records that this branch was taken. Each name is used once and has the form `<package>: <what-happens-here>`. */
export function mark(name: string): void {
  if (listeners === undefined) return;
  for (const hear of listeners) hear(name);
}

/** For tests: calls `hear` with the name of every mark from now on. Returns a function that stops listening. */
export function listenToMarks(hear: Listener): () => void {
  listeners = new Set(listeners).add(hear);
  return () => {
    const left = new Set(listeners);
    left.delete(hear);
    listeners = left.size > 0 ? left : undefined;
  };
}

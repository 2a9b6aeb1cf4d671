/** A broken invariant. It means a bug, so callers are not expected to handle it. */
export class AssertionFailed extends Error {
  override name = 'AssertionFailed';
}

/** Checks an invariant, in production too. Pass `detail` as a function if the message is costly to build. */
export function assert(condition: unknown, detail: string | (() => string)): asserts condition {
  if (!condition) throw new AssertionFailed(typeof detail === 'string' ? detail : detail());
}

/** For the default branch of a switch over a closed union. */
export function assertNever(value: never, what: string): never {
  throw new AssertionFailed(`unexpected ${what}: ${String(value)}`);
}

import { setRecent } from '@muster/base';
import type { RequestKind } from '../route/operation.ts';

const KINDS_MAX = 200;
/** Every request has this key, beside the keys of its operation and its path. */
const ANY_REQUEST = '';

/** Remembers which requests have failed at which instances, and have not succeeded at any instance since. */
export class FailureLog {
  readonly #failed = new Map<string, WeakSet<object>>();

  addSuccess(request: RequestKind): void {
    if (this.#failed.size > 0) for (const key of listKeys(request)) this.#failed.delete(key);
  }

  /**
   * Returns whether a failure counts against its instance. It does if some request has succeeded since the last one that counted,
   * unless its operation, its path or its visitor has failed here before, and has not succeeded anywhere since.
   */
  addFailure(target: object, request: RequestKind): boolean {
    const keys = listKeys(request);
    const isOwn = !keys.some((key) => this.#failed.get(key)?.has(target));

    const marked = isOwn ? keys : keys.filter((key) => key !== ANY_REQUEST);
    for (const key of marked) {
      const targets = this.#failed.get(key) ?? new WeakSet();
      targets.add(target);
      setRecent(this.#failed, key, targets, KINDS_MAX);
    }
    return isOwn;
  }
}

function listKeys({ operation, path, visitor }: RequestKind): string[] {
  const keys = [ANY_REQUEST, `${operation?.name}`, `${operation?.name} ${path}`];
  if (visitor !== undefined) keys.push(`${visitor}`, `${visitor} ${operation?.name}`);
  return keys;
}

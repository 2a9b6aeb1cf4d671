import { setRecent } from '@muster/base';
import type { RequestKind } from '../route/operation.ts';

const KINDS_MAX = 200;

/** Remembers which requests have failed at which instances, and have not succeeded at any instance since. */
export class FailureLog {
  readonly #failed = new Map<string, WeakSet<object>>();
  #lastSucceeded = {};

  addSuccess(target: object, request: RequestKind): void {
    this.#lastSucceeded = target;
    if (this.#failed.size > 0) for (const key of listKeys(request)) this.#failed.delete(key);
  }

  /**
   * Returns whether a failure counts against its instance. It does if some request has succeeded since the last one that counted,
   * unless its operation or its path is known to fail here, or at the instance that succeeded.
   */
  addFailure(target: object, request: RequestKind): boolean {
    const keys = listKeys(request);
    const [all, ...same] = keys.map((key) => this.#failed.get(key));
    const isShared = same.some((failed) => failed?.has(target) || failed?.has(this.#lastSucceeded));
    const isOwn = !isShared && !all?.has(target);
    for (const key of keys.slice(isOwn ? 0 : 1))
      setRecent(this.#failed, key, (this.#failed.get(key) ?? new WeakSet()).add(target), KINDS_MAX);
    return isOwn;
  }
}

const listKeys = ({ operation, path }: RequestKind) => ['', `${operation}`, `${operation} ${path}`];

import type { Result, Router } from 'hono/router';
import { RegExpRouter } from 'hono/router/reg-exp-router';

/**
 * hono's fastest router refuses a fixed path beside a parameter, as in `/leases/keepalive` and `/leases/:id/keepalive`.
 * Here fixed paths have a router of their own, and take precedence, as OpenAPI prescribes.
 */
export class PathRouter<T> implements Router<T> {
  readonly name = 'PathRouter';
  readonly #fixed = new RegExpRouter<T>();
  readonly #fixedPaths = new Set<string>();
  readonly #patterns = new RegExpRouter<T>();

  add(method: string, path: string, handler: T): void {
    if (/[:*]/.test(path)) return this.#patterns.add(method, path, handler);
    this.#fixedPaths.add(path);
    this.#fixed.add(method, path, handler);
  }

  match(method: string, path: string): Result<T> {
    return (this.#fixedPaths.has(path) ? this.#fixed : this.#patterns).match(method, path);
  }
}

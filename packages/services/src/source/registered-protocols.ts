import type { KnownInstance } from '../instance/instance.ts';

/** `http` is any version of HTTP without TLS, `https` is the same with TLS, and `tcp` is every other protocol. */
export type RegisteredProtocol = 'http' | 'https' | 'tcp';

function readProtocol(url: string): RegisteredProtocol {
  if (/^(?:http|ws|grpc|h2c):/i.test(url)) return 'http';
  return /^(?:https|wss|grpcs):/i.test(url) ? 'https' : 'tcp';
}

/** Counts a service's instances by the protocol that their URLs name. */
export class RegisteredProtocols {
  readonly #counts = new Map<RegisteredProtocol, number>();

  /** The protocol of all instances. It is undefined if there are none, or if they differ. */
  get common(): RegisteredProtocol | undefined {
    return this.#counts.size === 1 ? this.#counts.keys().next().value : undefined;
  }

  /** Takes an instance's registration before and after a change. */
  update(before: KnownInstance | undefined, after: KnownInstance | undefined): void {
    if (before?.url) this.#add(readProtocol(before.url), -1);
    if (after?.url) this.#add(readProtocol(after.url), 1);
  }

  #add(protocol: RegisteredProtocol, difference: number): void {
    const count = (this.#counts.get(protocol) ?? 0) + difference;
    if (count > 0) this.#counts.set(protocol, count);
    else this.#counts.delete(protocol);
  }
}

/**
 * Identifies the client for whom work is done or memory is held. Every queue, quota and budget divides first by
 * `address` and then by `connection`, because a proxy's clients share an address and connections are cheap.
 */
export type ClientId = {
  /** The result of `clientAddress`. It is empty for a Unix socket, and absent for the server's own work. */
  readonly address?: string | undefined;
  readonly connection: unknown;
  /** True once the client has gone or has been evicted from the memory budget. */
  readonly aborted?: boolean;
  /** A fair queue treats each class of an address as a client of its own, so work of one class does not wait for another class. */
  readonly workClass?: WorkClass | undefined;
};

/** The kinds of a client's work that must not wait for its ordinary requests, or must not delay them. */
type WorkClass = 'accept' | 'handshake' | 'bulk' | 'reset' | 'close' | 'health' | 'known-user';

/** Returns an IPv4 address as it is, and the /64 network of an IPv6 address, since one host can use all of that. */
export function clientAddress(ip = ''): string {
  if (!ip.includes(':') || ip.includes('.')) return ip;
  const [head = '', tail] = ip.split('::');
  const groups = head === '' ? [] : head.split(':');
  const rest = tail ? tail.split(':') : [];
  const zeros = Array<string>(Math.max(0, 8 - groups.length - rest.length)).fill('0');
  return `${[...groups, ...zeros, ...rest].slice(0, 4).join(':')}::/64`;
}

const byConnection = new WeakMap<object, ClientId>();

/** Returns a connection's client. It is computed once, so it stays the same after the socket has closed. */
export function identifyClient(
  socket: { readonly remoteAddress?: string | undefined },
  connection: object = socket,
): ClientId {
  let client = byConnection.get(connection);
  if (client === undefined) {
    client = { address: clientAddress(socket.remoteAddress), connection };
    byConnection.set(connection, client);
  }
  return client;
}

/** Returns the same client in another class. */
export function inClass({ address, connection }: ClientId, workClass: WorkClass | undefined): ClientId {
  return { address, connection, workClass };
}

/** Returns the address that a call counts against, or `undefined` if it is the server's own. `source` is an IP address. */
export function getClientAddress(call: {
  readonly caller?: ClientId | undefined;
  readonly source?: string | undefined;
}): string | undefined {
  return call.caller?.address ?? (call.source === undefined ? undefined : clientAddress(call.source));
}

/** This is a class because V8 makes an object literal with a getter slow and several times as large. */
class AbortableClient {
  readonly address: string | undefined;
  readonly connection: unknown;
  readonly #isAborted: () => boolean | undefined;

  constructor(client: ClientId | undefined, isAborted: () => boolean | undefined) {
    this.address = client?.address;
    this.connection = client?.connection;
    this.#isAborted = isAborted;
  }

  get aborted(): boolean {
    return this.#isAborted() === true;
  }
}

/** Returns the same client for work that has an end of its own, such as a stream. */
export function abortedWhen(
  client: ClientId | undefined,
  isAborted: () => boolean | undefined,
): ClientId & { readonly aborted: boolean } {
  return new AbortableClient(client, isAborted);
}

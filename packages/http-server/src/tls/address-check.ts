/** Decides whether a certificate was issued for the address that a peer connects from, by etcd's rules. */
import type { X509Certificate } from 'node:crypto';
import { lookup, Resolver } from 'node:dns/promises';

type Dns = {
  resolveAddresses(name: string): Promise<readonly string[]>;
  resolveNames(address: string): Promise<readonly string[]>;
};

/** A connecting peer does not wait longer than this for its handshake. */
const DEADLINE_MS = 2000;
/** The most searches that run at once. Each has at most one forward and one reverse lookup in flight. */
const SEARCHES_MAX = 16;
/** The most names of one certificate that are resolved. */
const NAMES_MAX = 64;

const SYSTEM_DNS: Dns = {
  resolveAddresses: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
  resolveNames: (address) => new Resolver({ timeout: DEADLINE_MS / 2, tries: 1 }).reverse(address),
};

export class AddressCheck {
  readonly #dns: Dns;
  /** Connections with the same address and certificate share a search, so one client occupies one entry. */
  readonly #searches = new Map<string, Promise<string | undefined>>();

  constructor(dns = SYSTEM_DNS) {
    this.#dns = dns;
  }

  /** Resolves with the reason to refuse the peer, or with `undefined` to admit it. */
  async findRefusal(certificate: X509Certificate, remoteAddress: string): Promise<string | undefined> {
    // A socket may report an IPv4-mapped address or a zone, which certificates do not contain.
    const address = remoteAddress.replace(/^::ffff:(?=\d+\.)|%.*/g, '');
    // Node escapes commas inside a name.
    const entries = (certificate.subjectAltName ?? '')
      .split(', ')
      .filter((entry) => /^(DNS|IP Address):/.test(entry));
    if (entries.length === 0 || certificate.checkIP(address) !== undefined) return undefined;
    const names = entries
      .filter((entry) => entry.startsWith('DNS:'))
      .map((entry) => entry.slice(4).toLowerCase());
    const key = `${address} ${certificate.fingerprint256}`;
    const failure =
      names.length === 0
        ? 'no address matches'
        : await (this.#searches.get(key) ?? this.#search(key, names, address));
    if (failure === undefined) return undefined;
    return (
      `the certificate is for ${entries.slice(0, NAMES_MAX).join(', ')}, but the peer connects from ${address} ` +
      `(${failure}): add that address to the certificate, or set --peer-skip-client-san-verification`
    );
  }

  /** Resolves with `undefined` as soon as DNS links a name to the address, and otherwise with the reason. */
  #search(key: string, names: readonly string[], address: string): Promise<string | undefined> {
    if (this.#searches.size >= SEARCHES_MAX) return Promise.resolve('too many DNS lookups are pending');
    const search = new Promise<string | undefined>((resolve) => {
      let isDecided = false;
      const decide = (failure?: string) => {
        isDecided = true;
        clearTimeout(timer);
        resolve(failure);
      };
      const timer = setTimeout(decide, DEADLINE_MS, 'DNS did not answer in time');
      const forward = async () => {
        for (const name of names.filter((candidate) => !candidate.startsWith('*.')).slice(0, NAMES_MAX)) {
          if (isDecided) return;
          const found = await this.#dns.resolveAddresses(name).catch(() => undefined);
          if (found?.includes(address)) decide();
        }
      };
      const reverse = async () => {
        const found = await this.#dns.resolveNames(address);
        if (found.some((host) => names.some((name) => covers(name, host.toLowerCase())))) decide();
      };
      // The system's lookups cannot be cancelled, so they count against the limit until they end.
      void Promise.allSettled([forward(), reverse()]).then(() => {
        this.#searches.delete(key);
        decide('DNS links no name to it');
      });
    });
    this.#searches.set(key, search);
    return search;
  }
}

/** As in etcd, a wildcard stands for any number of labels. */
function covers(name: string, host: string): boolean {
  return name.startsWith('*.') ? host.endsWith(name.slice(1)) : host === name;
}

/** How a server reaches instances on behalf of its adapters' clients. It keeps to the networks of its health checks, if it has any. */
import { isIP, type LookupFunction } from 'node:net';
import { type Log, withBrackets } from '@muster/base';
import { hostAndPort, isWildcard } from '@muster/contract';
import { confirm, createTcpProbe, sharedLookup } from '@muster/probes';
import type { Network } from '@muster/registry/fallbacks';
import { NO_SUCH_NAME, resolve } from './probe.ts';

/** A name can have any number of addresses. */
const ADDRESSES_MAX = 64;

/** Neither connects to an address that is not allowed, nor reveals that a name has one. */
export function networkWithin(
  isAllowed: (address: string) => boolean,
  warn: Log['warn'],
  lookup: LookupFunction = sharedLookup,
): Network {
  const dial = createTcpProbe();
  const resolveAllowed: Network['resolve'] = async (host) => {
    const found = isIP(host) ? [{ address: host }] : await resolve(host, lookup);
    if (typeof found === 'string') {
      warn({ host, error: found }, "an instance's host name cannot be resolved");
      return NO_SUCH_NAME.includes(found) ? [] : undefined;
    }
    const allowed = found
      .map(({ address }) => address)
      .filter((address) => !isWildcard(address) && isAllowed(address));
    if (allowed.length === 0)
      warn({ host }, 'an instance is in no allowed network: add its network to --health-check-networks');
    return [...new Set(allowed)].sort().slice(0, ADDRESSES_MAX);
  };
  /** Asks at each allowed address of a URL in turn, until `isFound` accepts a result. It passes on all results from there. */
  function askEach<Result>(
    url: string,
    ask: (url: string, report: (result: Result) => void) => () => void,
    isFound: (result: Result) => boolean,
    without: { readonly address: Result; readonly resolver: Result },
    report: (result: Result) => void,
  ): () => void {
    const { host, port } = hostAndPort({ url }) ?? {};
    const scheme = url.slice(0, url.indexOf(':'));
    let cancel: (() => void) | undefined = () => {};
    let hasFound = false;
    const tryEach = ([address, ...rest]: readonly string[]): void => {
      if (address === undefined) return report(without.address);
      cancel = ask(`${scheme}://${withBrackets(address)}:${port}`, (result) => {
        hasFound ||= isFound(result);
        if (hasFound || rest.length === 0) report(result);
        else tryEach(rest);
      });
    };
    void Promise.resolve(host && port ? resolveAllowed(host) : []).then((addresses) => {
      if (cancel) addresses ? tryEach(addresses) : report(without.resolver);
    });
    return () => {
      cancel?.();
      cancel = undefined;
    };
  }

  return {
    resolve: resolveAllowed,
    probe: (url, done) =>
      askEach(url, dial, (result) => result === 'accepted', { address: 'refused', resolver: 'silent' }, done),
    confirm: (url, name, report) =>
      askEach<boolean>(
        url,
        (at, tell) => confirm(at, name, tell),
        Boolean,
        { address: false, resolver: false },
        report,
      ),
  };
}

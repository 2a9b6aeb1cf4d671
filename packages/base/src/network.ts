/** Identifies a client: by its IPv4 address, or by its IPv6 /64 network, since one host can use all of that. */
export function networkOf(address: string): string {
  if (!address.includes(':') || address.includes('.')) return address;
  const [head = '', tail] = address.split('::');
  const groups = head === '' ? [] : head.split(':');
  const missing = tail === undefined ? 0 : 8 - groups.length - (tail === '' ? 0 : tail.split(':').length);
  const all = [...groups, ...Array<string>(missing).fill('0'), ...(tail ? tail.split(':') : [])];
  return all.slice(0, 4).join(':');
}

/** Completes an endpoint such as `:2379` or `http://:2379`. As in Go, an empty host means this machine. */
export function withDefaultHost(endpoint: string): string {
  return endpoint.replace(/^(https?:\/\/)?(?=:\d)/, '$&127.0.0.1');
}

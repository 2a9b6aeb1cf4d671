/** Reads which host and path a request asks for. */

const AUTHORITY = /^(?:\[([\da-f:.]+)\]|([\w.-]*))(?::(\d{0,5}))?$/i;

/** Splits `host:port`. The name is in lowercase, and without the brackets of IPv6. Returns undefined for any other text. */
export function splitAuthority(authority: string): { name: string; port: number | undefined } | undefined {
  const [, ipv6, other, port] = AUTHORITY.exec(authority) ?? [];
  const name = ipv6 ?? other;
  if (name === undefined) return undefined;

  return { name: name.toLowerCase(), port: port ? Number(port) : undefined };
}

/** Returns the port that a server got at its last start for `--listen-dns=127.0.0.1:0`. */
export function dnsPortIn(log = ''): number {
  const port = [...log.matchAll(/:(\d+)"\].*"serving DNS"/g)].at(-1)?.[1];
  if (port === undefined) throw new Error(`the log names no port for DNS:\n${log}`);
  return Number(port);
}

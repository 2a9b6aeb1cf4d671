/** Completes an endpoint such as `:2379` or `http://:2379`. As in Go, an empty host means this machine. */
export function withDefaultHost(endpoint: string): string {
  return endpoint.replace(/^(https?:\/\/)?(?=:\d)/, '$&127.0.0.1');
}

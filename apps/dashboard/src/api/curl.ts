type Encoded = {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | undefined;
};

/** Returns a command for a POSIX shell. With `needsToken` it reads the token from `$MUSTER_TOKEN`, so none is copied. */
export function curlCommand({ method, url, headers, body }: Encoded, needsToken: boolean): string {
  const scheme = /\/v3\//.test(new URL(url).pathname) ? '' : 'Bearer ';
  return [
    `curl ${method === 'GET' ? '' : `-X ${method} `}${quoted(url)}`,
    ...(needsToken ? [`-H "authorization: ${scheme}$MUSTER_TOKEN"`] : []),
    ...Object.entries(headers).map(([name, value]) => `-H ${quoted(`${name}: ${value}`)}`),
    ...(body === undefined ? [] : [`--data-raw ${quoted(body)}`]),
  ].join(' \\\n  ');
}

const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

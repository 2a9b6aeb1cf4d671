type Encoded = {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | undefined;
};

/** Linux allows 128 KiB for one argument of a program, and a character takes up to three bytes. */
const ARGUMENT_CHARS_MAX = 40_000;

/** Returns a command for a POSIX shell. With `needsToken` it reads the token from `$MUSTER_TOKEN`, so none is copied. */
export function curlCommand({ method, url, headers, body }: Encoded, needsToken: boolean): string {
  const scheme = /\/v3\//.test(new URL(url).pathname) ? '' : 'Bearer ';
  // The shell runs `printf` itself, so the limit does not apply to that.
  const isPiped = body !== undefined && body.length > ARGUMENT_CHARS_MAX;
  return [
    ...(isPiped ? [`printf %s ${quoted(body)} |`] : []),
    `curl ${method === 'GET' ? '' : `-X ${method} `}${quoted(url)}`,
    ...(needsToken ? [`-H "authorization: ${scheme}$MUSTER_TOKEN"`] : []),
    ...Object.entries(headers).map(([name, value]) => `-H ${quoted(`${name}: ${value}`)}`),
    ...(body === undefined ? [] : [isPiped ? '--data-binary @-' : `--data-raw ${quoted(body)}`]),
  ].join(' \\\n  ');
}

const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

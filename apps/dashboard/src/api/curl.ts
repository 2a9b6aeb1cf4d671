import { toBase64 } from '@muster/contract';
import { type ApiRequest, encodeRequest } from '@muster/sdk/admin';
import { endpoint } from './endpoint.ts';

/** Linux allows 128 KiB for one argument of a program, and a character takes up to three bytes. */
const ARGUMENT_CHARS_MAX = 40_000;

/** Returns a command for a POSIX shell. With `needsToken` it reads the token from `$MUSTER_TOKEN`, so none is copied. */
export function toCurlCommand(request: ApiRequest, needsToken: boolean): string {
  const { method, path, headers, body } = encodeRequest(request);
  const feed = body === undefined ? undefined : findFeed(body);
  return [
    ...(feed ? [`${feed} |`] : []),
    `curl --fail-with-body ${method === 'GET' ? '' : `-X ${method} `}${quote(endpoint.peek() + path)}`,
    ...(needsToken ? ['-H "authorization: Bearer $MUSTER_TOKEN"'] : []),
    ...Object.entries(headers).map(([name, value]) => `-H ${quote(`${name}: ${value}`)}`),
    ...(body === undefined ? [] : [feed ? '--data-binary @-' : `--data-raw ${quote(body as string)}`]),
  ].join(' \\\n  ');
}

/** Returns the command that pipes a body which is no argument. The shell runs `printf` itself, so the limit does not apply to that. */
function findFeed(body: string | Uint8Array): string | undefined {
  if (typeof body !== 'string') return `printf %s ${toBase64(body)} | base64 -d`;
  return body.length > ARGUMENT_CHARS_MAX ? `printf %s ${quote(body)}` : undefined;
}

const quote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

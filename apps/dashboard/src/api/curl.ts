import { type ApiRequest, encodeRequest } from '@muster/sdk/admin';
import { endpoint } from './endpoint.ts';

/** Linux allows 128 KiB for one argument of a program, and a character takes up to three bytes. */
const ARGUMENT_CHARS_MAX = 40_000;

/** Returns a command for a POSIX shell. With `needsToken` it reads the token from `$MUSTER_TOKEN`, so none is copied. */
export function toCurlCommand(request: ApiRequest, needsToken: boolean): string {
  const { method, path, headers, body } = encodeRequest(request);
  // The shell runs `printf` itself, so the limit does not apply to that.
  const isPiped = body !== undefined && body.length > ARGUMENT_CHARS_MAX;
  return [
    ...(isPiped ? [`printf %s ${quote(body)} |`] : []),
    `curl --fail-with-body ${method === 'GET' ? '' : `-X ${method} `}${quote(endpoint.peek() + path)}`,
    ...(needsToken ? ['-H "authorization: Bearer $MUSTER_TOKEN"'] : []),
    ...Object.entries(headers).map(([name, value]) => `-H ${quote(`${name}: ${value}`)}`),
    ...(body === undefined ? [] : [isPiped ? '--data-binary @-' : `--data-raw ${quote(body)}`]),
  ].join(' \\\n  ');
}

const quote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

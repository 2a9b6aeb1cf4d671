/** Recognises a strict subset of HTTP/1.1 request heads (RFC 9112), which every parser reads in the same way. */
import { setMember } from '@muster/base';

export type ShortHead = {
  readonly url: string;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly bodyBytes: number;
};

const REQUEST_LINE = /^POST (\/[a-z\d/]+) HTTP\/1\.1$/;
/** One space follows the colon, and the value is printable ASCII without spaces around it. */
const FIELD = /^([A-Za-z\d-]+): ([!-~](?:[ -~]*[!-~])?)$/;
const LENGTH = /^(?:0|[1-9]\d{0,3})$/;
/** These headers change how a request is framed or answered, or Node gives them a special form. */
const UNUSUAL = new Set(['transfer-encoding', 'expect', 'upgrade', 'proxy-connection', 'set-cookie']);

/** `text` ends before the line break of its last header. Returns `undefined` for anything unusual, valid or not. */
export function parseShortHead(text: string): ShortHead | undefined {
  if (!text.startsWith('POST ')) return undefined;
  const [first = '', ...lines] = text.split('\r\n');
  const url = REQUEST_LINE.exec(first)?.[1];
  if (url === undefined) return undefined;
  const headers: Record<string, string | undefined> = {};
  for (const line of lines) {
    const field = FIELD.exec(line);
    const name = field?.[1]?.toLowerCase();
    // This also turns away `constructor`, which every object has.
    if (name === undefined || UNUSUAL.has(name) || name in headers) return undefined;
    setMember(headers, name, field?.[2]);
  }
  const { host, connection = 'keep-alive', 'content-length': length = '' } = headers;
  if (host === undefined || connection.toLowerCase() !== 'keep-alive' || !LENGTH.test(length))
    return undefined;
  return { url, headers, bodyBytes: Number(length) };
}

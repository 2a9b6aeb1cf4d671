/** Recognises a strict subset of HTTP/1.1 request heads (RFC 9112), which every parser reads in the same way. */
import { setMember } from '@muster/base';

export type ParsedHead = {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly bodyBytes: number;
};

/** A URL parser would escape none of the target's characters. */
const REQUEST_LINE = /^(GET|POST|PUT|PATCH|DELETE) (\/[\w!$%&()*+,\-./:;=?@~]*) HTTP\/1\.1\r\n/;
/** One space follows the colon, and the value is printable ASCII without spaces around it. */
const FIELD = /^([A-Za-z\d-]+): ([!-~](?:[ -~]*[!-~])?)$/;
const LENGTH = /^(?:0|[1-9]\d{0,3})$/;
/** These headers change how a request is framed or answered, or Node gives them a special form. */
const UNUSUAL = new Set(['transfer-encoding', 'expect', 'upgrade', 'proxy-connection', 'set-cookie']);

type Fields = Pick<ParsedHead, 'headers' | 'bodyBytes'>;

/** Parses the heads of one connection. It remembers the last header fields, which the next request usually repeats. */
export class HeadParser {
  #text = '';
  #fields: Fields | undefined;

  /** `text` ends before the line break of its last header. Returns `undefined` for anything unusual, valid or not. */
  parse(text: string): ParsedHead | undefined {
    const line = REQUEST_LINE.exec(text);
    if (line === null) return undefined;
    const rest = text.slice(line[0].length);
    if (rest !== this.#text) {
      this.#text = rest;
      this.#fields = parseFields(rest);
    }
    if (this.#fields === undefined) return undefined;
    const { headers, bodyBytes } = this.#fields;
    return { method: line[1] as string, url: line[2] as string, headers, bodyBytes };
  }
}

function parseFields(text: string): Fields | undefined {
  const headers: Record<string, string | undefined> = {};
  for (const line of text.split('\r\n')) {
    const field = FIELD.exec(line);
    const name = field?.[1]?.toLowerCase();
    // This also rejects `constructor`, which every object has.
    if (name === undefined || UNUSUAL.has(name) || name in headers) return undefined;
    setMember(headers, name, field?.[2]);
  }
  const { host, connection = 'keep-alive', 'content-length': length = '0' } = headers;
  if (host === undefined || connection.toLowerCase() !== 'keep-alive' || !LENGTH.test(length))
    return undefined;
  return { headers, bodyBytes: Number(length) };
}

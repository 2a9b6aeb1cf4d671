import { utf8TextOrUndefined } from '@muster/base';
import { fromBase64, toBase64 } from './json/json-codec.ts';
import type { ConfigFormat } from './resources.ts';

/** The formats of configurations, as files and HTTP name them. The first extension and the first media type are the usual ones. */
export const CONFIG_FORMATS = {
  json: { extensions: ['json', 'jsonc'], mediaTypes: ['application/json', 'application/jsonc'] },
  yaml: {
    extensions: ['yaml', 'yml'],
    mediaTypes: ['application/yaml', 'application/x-yaml', 'text/yaml', 'text/x-yaml'],
  },
  toml: { extensions: ['toml'], mediaTypes: ['application/toml', 'text/x-toml'] },
  properties: { extensions: ['properties'], mediaTypes: ['text/x-java-properties'] },
  env: { extensions: ['env'], mediaTypes: ['text/x-dotenv'] },
  text: { extensions: ['txt'], mediaTypes: ['text/plain'] },
  binary: { extensions: [], mediaTypes: ['application/octet-stream'] },
} as const;

/** The formats that are read as text. */
export type TextFormat = Exclude<ConfigFormat, 'binary'>;

const FORMATS = Object.keys(CONFIG_FORMATS) as ConfigFormat[];
const TEXT_FORMATS = FORMATS.filter((format) => format !== 'binary');

export function isConfigFormat(name: unknown): name is ConfigFormat {
  return FORMATS.includes(name as ConfigFormat);
}

/** Goes by the extension, in any letter case. `.env.production` is `env` too, and every other file is `text`. */
export function getFormatOfFile(path: string): TextFormat {
  const name = path.toLowerCase().split(/[/\\]/).at(-1) as string;
  const hasExtension = (format: TextFormat) =>
    CONFIG_FORMATS[format].extensions.some((extension) => name.endsWith(`.${extension}`));
  return TEXT_FORMATS.find(hasExtension) ?? (name.startsWith('.env.') ? 'env' : 'text');
}

/** Whether bytes are no text in UTF-8. */
export const isBinary = (bytes: Uint8Array): boolean =>
  bytes.includes(0) || utf8TextOrUndefined(bytes) === undefined;

/** Works like `getFormatOfFile`, but a file whose extension names no format is `binary` if it is no text. */
export function getFormatOfContent(path: string, bytes: Uint8Array): ConfigFormat {
  const format = getFormatOfFile(path);
  return format === 'text' && !/\.txt$/i.test(path) && isBinary(bytes) ? 'binary' : format;
}

const BINARY_VALUE = /^\{"\$base64":"([^"]*)"\}$/;

/** Returns the JSON that readers get for a binary file. */
export const encodeBinaryValue = (bytes: Uint8Array): string => `{"$base64":"${toBase64(bytes)}"}`;

/** Returns `undefined` unless the JSON is the value of a binary file. */
export function decodeBinaryValue(json: string): Uint8Array | undefined {
  const digits = BINARY_VALUE.exec(json)?.[1];
  return digits === undefined ? undefined : fromBase64(digits);
}

/** Takes the value of a `Content-Type` header, with or without parameters. */
export function findFormatOfMediaType(contentType: string): ConfigFormat | undefined {
  const type = (contentType.split(';')[0] as string).trim().toLowerCase();
  return FORMATS.find((format) => CONFIG_FORMATS[format].mediaTypes.some((known) => known === type));
}

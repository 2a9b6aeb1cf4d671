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
} as const;

export type ConfigFormat = keyof typeof CONFIG_FORMATS;

const FORMATS = Object.keys(CONFIG_FORMATS) as ConfigFormat[];

export function isConfigFormat(name: unknown): name is ConfigFormat {
  return FORMATS.includes(name as ConfigFormat);
}

/** Goes by the extension, in any letter case. `.env.production` is `env` too, and every other file is `text`. */
export function getFormatOfFile(path: string): ConfigFormat {
  const name = path.toLowerCase().split(/[/\\]/).at(-1) as string;
  const hasExtension = (format: ConfigFormat) =>
    CONFIG_FORMATS[format].extensions.some((extension) => name.endsWith(`.${extension}`));
  return FORMATS.find(hasExtension) ?? (name.startsWith('.env.') ? 'env' : 'text');
}

/** Takes the value of a `Content-Type` header, with or without parameters. */
export function findFormatOfMediaType(contentType: string): ConfigFormat | undefined {
  const type = (contentType.split(';')[0] as string).trim().toLowerCase();
  return FORMATS.find((format) => CONFIG_FORMATS[format].mediaTypes.some((known) => known === type));
}

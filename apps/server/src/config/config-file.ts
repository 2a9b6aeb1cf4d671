/** Reads `--config-file` as etcd does. Its keys are the names of flags, except in a few sections. */

import { nearest } from '@muster/base';
import { readTextFile, TextMistake, UnreadableFile } from '@muster/files';
import {
  type Dialect,
  isNull,
  parseYaml,
  type YamlDocument,
  type YamlScalar,
  type YamlValue,
} from '@muster/files/yaml';
import type { FlagName } from './flag-table.ts';
import { flagsRefused } from './help.ts';

type Value = YamlValue<YamlScalar | null>;

export type Setting = {
  /** The key as it is written, after its section if it has one. */
  readonly key: string;
  /** The value, or the items of a list. It is `undefined` if the value has another shape. */
  readonly scalars: readonly YamlScalar[] | undefined;
  /** Whether the value is written as a list. */
  readonly isList: boolean;
};

type ServerConfigFile = {
  /** The settings that have a value, by the names of their flags. */
  readonly settings: ReadonlyMap<string, Setting>;
  /** What etcd accepts too, but is probably a mistake. */
  readonly warnings: readonly string[];
};

/** What a scalar means depends on its flag, and is decided later. */
const DIALECT: Dialect<YamlScalar | null> = {
  resolve(scalar, refuse) {
    if (scalar.type === 'binary') refuse('the tag !!binary is not supported: write the text itself');
    return isNull(scalar) ? null : scalar;
  },
  isLenient: true,
};

/** Maps the keys of each section to flags. etcd has no key for a list of revoked certificates, but takes the name of its Go field. */
const SECTIONS = new Map<string, Readonly<Record<string, string>>>([
  ['client-transport-security', mapSecurityKeys('client', '')],
  [
    'peer-transport-security',
    {
      ...mapSecurityKeys('peer', 'peer-'),
      'skip-client-san-verification': 'peer-skip-client-san-verification',
    },
  ],
  ['clienttlsinfo', { crlfile: 'client-crl-file' }],
  ['peertlsinfo', { crlfile: 'peer-crl-file' }],
  ['socket-options', { 'reuse-port': 'socket-reuse-port', 'reuse-address': 'socket-reuse-address' }],
  ['discovery-config', { token: 'discovery-token' }],
]);

function mapSecurityKeys(port: 'client' | 'peer', prefix: '' | 'peer-'): Record<string, FlagName> {
  return {
    'cert-file': `${prefix}cert-file`,
    'key-file': `${prefix}key-file`,
    'client-cert-file': `${prefix}client-cert-file`,
    'client-key-file': `${prefix}client-key-file`,
    'client-cert-auth': `${prefix}client-cert-auth`,
    'trusted-ca-file': `${prefix}trusted-ca-file`,
    'crl-file': `${port}-crl-file`,
    'allowed-cn': `${port}-cert-allowed-cn`,
    'allowed-cns': `${port}-cert-allowed-cn`,
    'allowed-hostname': `${port}-cert-allowed-hostname`,
    'allowed-hostnames': `${port}-cert-allowed-hostname`,
    'auto-tls': `${prefix}auto-tls`,
  };
}

/** Throws `StartRefused`. */
export function readConfigFile(path: string): ServerConfigFile {
  const { root, warnings } = parseFile(path);
  const members = root ?? new Map();
  if (!(members instanceof Map)) throw badFile(path, 'expected a map of flags');

  const settings = new Map<string, Setting>();
  for (const { name, key, value } of listEntries(members).flatMap((entry) => readEntry(path, ...entry))) {
    const setting = { key, scalars: listScalars(value), isList: Array.isArray(value) };
    const earlier = settings.get(name) ?? setting;
    // etcd ignores the case of a key. Among several spellings the last in the order of bytes wins.
    if (earlier.key.toLowerCase() === key.toLowerCase()) {
      if (key >= earlier.key) settings.set(name, setting);
    } else if (isEmpty(earlier)) settings.set(name, setting);
    else if (!isEmpty(setting)) throw badFile(path, `${key} is given twice, also as ${earlier.key}`);
  }

  return {
    settings: new Map([...settings].filter(([, setting]) => !isEmpty(setting))),
    warnings: warnings.map(({ message }) => `${path}: ${message}`),
  };
}

/** etcd's sample file leaves some values empty to mean the default. */
function isEmpty({ scalars }: Setting): boolean {
  return scalars?.every(({ text }) => text === '') ?? false;
}

function parseFile(path: string): YamlDocument<YamlScalar | null> {
  try {
    return parseYaml(readTextFile(path), DIALECT);
  } catch (error) {
    if (error instanceof UnreadableFile) throw flagsRefused(error.message);
    throw error instanceof TextMistake ? badFile(path, error.message) : error;
  }
}

function listEntries(members: ReadonlyMap<string, Value>): [string, Value][] {
  return [...members].filter(([, value]) => value !== null);
}

/** Returns the one setting of a key, or those of a section, each with the name of its flag. */
function readEntry(path: string, section: string, members: Value) {
  const flags = SECTIONS.get(section.toLowerCase());
  if (!flags) {
    refuseMistypedSection(path, section, members);
    return [{ name: section.toLowerCase(), key: section, value: members }];
  }
  if (!(members instanceof Map)) throw badFile(path, `${section} must be a map`);

  return listEntries(members).map(([member, value]) => {
    const key = `${section}.${member}`;
    const name = member.toLowerCase();
    if (Object.hasOwn(flags, name)) return { name: flags[name] as string, key, value };

    // A mistyped key of TLS could leave a port open. Ignoring the one exception loosens no check, so it only gets a warning.
    const isOff = listScalars(value)?.every(({ text }) => /^(?:|0|false|no|off)$/i.test(text));
    if (/security|tls/i.test(section) && !isOff && name !== 'skip-client-san-verification')
      throw badFile(path, `${key} is not known: expected ${Object.keys(flags).join(', ')}`);
    return { name: key, key, value };
  });
}

/** To ignore a section of TLS, as etcd does with an unknown one, would leave a port open. */
function refuseMistypedSection(path: string, section: string, members: Value): void {
  if (!(members instanceof Map)) return;
  const meant = nearest(section.toLowerCase(), ['client-transport-security', 'peer-transport-security']);
  if (meant) throw badFile(path, `${section} is not known: expected ${meant}`);
}

function listScalars(value: Value): YamlScalar[] | undefined {
  const items = Array.isArray(value) ? value : [value];
  const isScalar = (item: Value): item is YamlScalar => item !== null && 'text' in item;
  return items.every(isScalar) ? items : undefined;
}

export const badFile = (path: string, why: string) => flagsRefused(`${path}: ${why}`);

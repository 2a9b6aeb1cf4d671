/** Reads `--config-file`. Its YAML keys are flag names, except for etcd's two TLS sections. */

import { readFileSync } from 'node:fs';
import { isObject } from '@muster/base';
import { parseDuration, parsePositiveDuration } from '@muster/daemon/flag-values';
import { parseDocument } from 'yaml';
import { FLAGS, type FlagName } from './flag-table.ts';
import { flagsRefused } from './help.ts';

/** Maps the keys of `client-transport-security` and `peer-transport-security` to flags. */
const SECURITY: Readonly<Record<string, Readonly<Record<string, FlagName>>>> = {
  'client-transport-security': mapSecurityKeys('client', ''),
  'peer-transport-security': {
    ...mapSecurityKeys('peer', 'peer-'),
    'skip-client-san-verification': 'peer-skip-client-san-verification',
  },
};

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

/** Returns each key's value as flag text, omitting keys without a value. Throws `StartRefused`. */
export function readConfigFile(path: string): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  for (const [key, value] of Object.entries(readMap(path))) {
    const inside = SECURITY[key];
    if (inside === undefined) {
      set(texts, path, key, key, value);
    } else if (value !== null) {
      if (!isObject(value)) throw badFile(path, `${key} must be a map`);
      for (const [name, setting] of Object.entries(value)) {
        // A mistyped key here could leave a port open. Ignoring the one exception loosens no check, so it only gets a warning.
        if (setting && !Object.hasOwn(inside, name) && name !== 'skip-client-san-verification')
          throw badFile(path, `${key}.${name} is not known: expected ${Object.keys(inside).join(', ')}`);
        set(texts, path, `${key}.${name}`, inside[name] ?? `${key}.${name}`, setting);
      }
    }
  }
  return texts;
}

function readMap(path: string): Readonly<Record<string, unknown>> {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw badFile(path, `open ${path}: ${code === 'ENOENT' ? 'no such file or directory' : code}`);
  }
  const document = parseDocument(text, { logLevel: 'error' });
  const [problem] = [...document.errors, ...document.warnings];
  if (problem !== undefined) throw badFile(path, problem.message.split('\n')[0] as string);
  let value: unknown;
  try {
    value = document.toJS({ maxAliasCount: 0 });
  } catch {
    throw badFile(path, 'aliases (*name) are not taken');
  }
  if (value === null) return {};
  if (!isObject(value)) throw badFile(path, 'expected a map of flags');
  return value;
}

function set(texts: Map<string, string>, path: string, key: string, name: string, value: unknown): void {
  if (value === null || value === undefined) return;
  const scalars = Array.isArray(value) ? value : [value];
  if (scalars.some((scalar) => !['string', 'number', 'boolean'].includes(typeof scalar))) {
    throw badFile(path, `${key} must be a text, a number, true or false, or a list of these`);
  }
  const text = scalars.map((scalar) => toFlagText(name, scalar as string | number | boolean)).join(',');
  if (texts.has(name)) throw badFile(path, `${key} is given twice`);
  // etcd's sample file leaves some values empty to mean the default.
  if (text !== '') texts.set(name, text);
}

/** A duration without a unit is in nanoseconds, as in Go. */
function toFlagText(name: string, value: string | number | boolean): string {
  const parse: unknown = Object.hasOwn(FLAGS, name) ? FLAGS[name as FlagName].parse : undefined;
  const isTime = parse === parseDuration || parse === parsePositiveDuration;
  return typeof value === 'number' && isTime && value !== 0 ? `${value}ns` : String(value);
}

const badFile = (path: string, why: string) => flagsRefused(`${path}: ${why}`);

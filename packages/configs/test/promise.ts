/** For a program's own parser P, P(the delivered file) is P(the base), with the fields of P(each layer) replaced. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { Prng } from '@muster/base';
import type { ConfigFormat } from '@muster/contract';
import { SEED } from '../../../test/support/stress.ts';
import { deliver, type LayerSource, parseConfig } from '../src/values/index.ts';
import { drawEnvStack, drawPropertiesStack, drawTomlStack, drawYamlStack } from './written-layers.ts';

/** Returns the values of files. A map is an object, and any key or scalar is a string that tells its type too. */
export type Parser = (files: readonly string[]) => unknown[] | Promise<unknown[]>;

const STACKS = { yaml: drawYamlStack, toml: drawTomlStack, properties: drawPropertiesStack };

export async function toLayer(format: ConfigFormat, source: string): Promise<LayerSource> {
  return { format, source, json: await parseConfig(format, source) };
}

async function deliverFile(format: keyof typeof STACKS | 'env', texts: readonly string[]): Promise<string> {
  return JSON.parse(await deliver(await Promise.all(texts.map((text) => toLayer(format, text))), format));
}

const isMap = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

function overlay(lower: unknown, upper: unknown): unknown {
  if (!isMap(lower) || !isMap(upper)) return upper;
  const replaced = Object.entries(upper).map(([name, value]) => [name, overlay(lower[name], value)]);
  return { ...lower, ...Object.fromEntries(replaced) };
}

/** In a `.properties`, all names that begin with `hosts[` are one field with `hosts`. */
function overlayProperties(lower: unknown, upper: unknown): unknown {
  const fields = new Set(Object.keys(upper as object).map((name) => name.split('[')[0]));
  const kept = Object.entries(lower as object).filter(([name]) => !fields.has(name.split('[')[0]));
  return { ...Object.fromEntries(kept), ...(upper as object) };
}

export async function checkPromise(format: keyof typeof STACKS, parse: Parser, runs: number): Promise<void> {
  const prng = new Prng(SEED);
  const stacks = Array.from({ length: runs }, () => STACKS[format](prng));
  const files: string[] = [];
  for (const texts of stacks) files.push(await deliverFile(format, texts));

  const values = await parse([...files, ...stacks.flat()]);
  const layers = values.slice(runs);
  for (const [at, texts] of stacks.entries()) {
    const expected = layers
      .splice(0, texts.length)
      .reduce(format === 'properties' ? overlayProperties : overlay);
    assert.ok(isMap(expected), `the parser has refused one of ${JSON.stringify(texts)}`);
    assert.deepEqual(values[at], expected, [...texts, files[at]].join('\n~~~~~~~~\n'));
  }
}

/** Also compares the variables that the same layers give. */
export async function checkEnvPromise(parse: Parser, runs: number): Promise<void> {
  const prng = new Prng(SEED);
  const stacks = Array.from({ length: runs }, () => drawEnvStack(prng));
  const files: string[] = [];
  for (const { texts } of stacks) files.push(await deliverFile('env', texts));

  const values = await parse([...files, ...stacks.map(({ expected }) => expected)]);
  for (const [at, { texts }] of stacks.entries()) {
    const shown = [...texts, files[at]].join('\n~~~~~~~~\n');
    assert.deepEqual(values[at], values[runs + at], shown);
    assert.deepEqual(
      await deliverVariables(...texts.map((text) => ['env', text] as const)),
      values[at],
      shown,
    );
  }
}

export async function deliverVariables(
  ...texts: (readonly [ConfigFormat, string])[]
): Promise<Record<string, string>> {
  const layers = await Promise.all(texts.map(([format, text]) => toLayer(format, text)));
  const variables: { name: string; value: string }[] = JSON.parse(await deliver(layers, 'variables'));
  return Object.fromEntries(variables.map(({ name, value }) => [name, value]));
}

/** One shell reads all files. It prints the variables that a file has set, and forgets them. */
export const readWithShell: Parser = (files) => {
  const scripts = files.map((file) => {
    const names = [...new Set(file.match(/\w+(?==)/g))];
    const pairs = names.map((name) => `${name} "$${name}"`).join(' ');
    return `${file}\nprintf '%s\\0' ${pairs}; printf '\\1'; unset ${names.join(' ')}\n`;
  });
  const output = execFileSync('/bin/sh', {
    input: scripts.join(''),
    env: {},
    encoding: 'utf8',
    timeout: 60_000,
  });
  const toVariables = (printed: string) =>
    Object.fromEntries(
      Array.from(printed.matchAll(/([^\0]*)\0([^\0]*)\0/g), ([, name, value]) => [name, value]),
    );
  return output.split('\x01').slice(0, -1).map(toVariables);
};

/** Stacks of layers as people write them, with the spellings on which parsers disagree. */
import type { Prng } from '@muster/base';

/** A layer with some of these names meets the others in many places. */
const YAML_KEYS = ['a', 'b', 'db', '404', 'on', '"q r"', "'x.y'", '1.10', 'é', '2020-01-01'];
const YAML_WORDS = [
  ...[
    'off',
    'no',
    'Yes',
    'true',
    '~',
    'null',
    '0640',
    '004217',
    '0x1F',
    '0o17',
    '1_000',
    '1e3',
    '1.10',
    '12:30',
  ],
  ...['2027-01-31', '2027-01-31T10:00:00Z', '12345678901234567890', 'two words', 'http://h:1/a', 'é😀'],
  ...[
    '"off"',
    "'0640'",
    "'it''s'",
    '"a\\tb # c"',
    '""',
    '"[x], y"',
    '!!str 12',
    '!!float 1',
    '!!binary aGk=',
  ],
];
const YAML_BLOCK_WORDS = [
  '',
  `\${A:b}`,
  'a, b',
  'a?b',
  'x#y',
  'one\n>two',
  '"one\n>two"',
  '|\n>a\n>\n> b',
  '>-\n>a\n>b',
  '|+\n>a\n',
];

/** Returns two or three texts. */
const stackOf = (prng: Prng, write: () => string) =>
  Array.from({ length: prng.int(2, 3) }, () => vary(prng, write()));

/** Editors differ in how they end lines and files. */
function vary(prng: Prng, text: string): string {
  const ended = prng.chance(0.8) ? `${text}\n` : text;
  return prng.chance(0.15) ? ended.replaceAll('\n', '\r\n') : ended;
}

const pickSome = <T>(prng: Prng, items: readonly T[], least = 1, most = 4): T[] =>
  prng.shuffle([...items]).slice(0, prng.int(least, most));

export function drawYamlStack(prng: Prng): string[] {
  return stackOf(prng, () => {
    const anchors: { name: string; isMap: boolean }[] = [];
    let anchorCount = 0;
    const step = ' '.repeat(prng.pick([2, 4]));
    const remark = () => (prng.chance(0.2) ? ' # why, [not]' : '');

    const writeFlow = (depth: number): string => {
      if (anchors.length > 0 && prng.chance(0.1)) return `*${prng.pick(anchors).name} `;
      if (depth > 2 || prng.chance(0.5)) return prng.pick(YAML_WORDS);
      const keys = pickSome(prng, YAML_KEYS, 0, 3);
      if (prng.chance(0.3)) return `[${keys.map(() => writeFlow(depth + 1)).join(', ')}]`;
      return `{ ${keys.map((key) => `${key}: ${writeFlow(depth + 1)}`).join(', ')} }`;
    };

    const writeValue = (indent: string, depth: number, isItem = false): string => {
      const kind = prng.pick(depth > 2 ? ['word'] : ['word', 'block word', 'flow', 'map', 'map', 'list']);
      if (kind === 'flow') return ` ${writeFlow(depth)}${remark()}`;

      const inner = indent + step;
      const name = prng.chance(0.3) ? `n${anchorCount++}` : undefined;
      const dash = `\n${prng.chance(0.5) && !isItem ? indent : inner}-`;
      const content = {
        word: () => ` ${prng.pick(YAML_WORDS)}${remark()}`,
        'block word': () =>
          ` ${prng.pick(YAML_BLOCK_WORDS).replaceAll('\n>', `\n${inner}`)}`.replace(/ $/, ''),
        map: () => `${remark()}\n${writeMap(inner, depth + 1)}`,
        list: () =>
          pickSome(prng, [1, 2], 1, 2)
            .map(() => dash + writeValue(dash.slice(1, -1), depth + 1, true))
            .join(''),
      }[kind as 'word']();
      if (name) anchors.push({ name, isMap: kind === 'map' });
      return name ? ` &${name}${content}` : content;
    };

    const writeMap = (indent: string, depth: number): string => {
      const maps = anchors.filter(({ isMap }) => isMap);
      const merge = maps.length > 0 && prng.chance(0.4) ? [`${indent}<<: *${prng.pick(maps).name}`] : [];
      const fields = pickSome(prng, YAML_KEYS, 1, depth === 0 ? 6 : 4).map((key) => {
        const comment = prng.chance(0.2) ? `${indent}# about ${key}\n` : '';
        return `${comment}${indent}${key}:${writeValue(indent, depth)}`;
      });
      return [...merge, ...fields].join('\n');
    };

    return prng.pick(['', '', '---\n', '# head\n\n', '# head\n---\n']) + writeMap('', 0);
  });
}

const TOML_KEYS = ['a', 'b', 'db', '404', '"q r"', "'x.y'"];
const TOML_WORDS = [
  ...['true', '1_000', '0o755', '0xff', '+1.0', '1e3', '9223372036854775807', '"a\\tb # c"', "'C:\\x'", '""'],
  ...[
    '2027-01-31',
    '1979-05-27 07:32:00Z',
    '07:32:00',
    '1979-05-27T07:32:00.5',
    '"""\none\n[two]"""',
    "'''a\n'b''''",
  ],
];

export function drawTomlStack(prng: Prng): string[] {
  const remark = () => (prng.chance(0.2) ? ' # why, [not]' : '');
  const writeInline = (depth: number): string => {
    if (depth > 2 || prng.chance(0.6)) return prng.pick(TOML_WORDS);
    const keys = pickSome(prng, TOML_KEYS, 0, 3);
    if (prng.chance(0.4))
      return `[${keys.map(() => `\n  ${writeInline(depth + 1)},${remark()}`).join('')}\n]`;
    return `{ ${keys.map((key) => `${key}${prng.chance(0.2) ? '.a' : ''} = ${writeInline(depth + 1)}`).join(', ')} }`;
  };

  /** Returns the table's own lines, and then those of its sections. */
  const writeTable = (path: readonly string[], dotted: string): [string[], string[]] => {
    const [pairs, sections]: [string[], string[]] = [[], []];
    for (const key of pickSome(prng, TOML_KEYS)) {
      const inner = [...path, key];
      const kind = prng.pick(path.length > 2 ? ['pair'] : ['pair', 'pair', 'dotted', 'header', 'items']);
      if (kind === 'pair') {
        if (prng.chance(0.2)) pairs.push(`# about ${key}`);
        pairs.push(`${dotted}${key} = ${writeInline(path.length)}${remark()}`);
      } else if (kind === 'dotted' || dotted) {
        pairs.push(...writeTable(inner, `${dotted}${key}.`)[0]);
      } else {
        for (let count = kind === 'items' ? 2 : 1; count > 0; count--) {
          const [own, below] = writeTable(inner, '');
          const header = kind === 'items' ? `[[${inner.join('.')}]]` : `[${inner.join(' . ')}]`;
          sections.push(
            ...(own.length > 0 || kind === 'items' ? ['', header + remark()] : []),
            ...own,
            ...below,
          );
        }
      }
    }
    return [pairs, sections];
  };
  return stackOf(prng, () => writeTable([], '').flat().join('\n'));
}

const PROPERTY_KEYS = [
  'a',
  'db.host',
  'db',
  'a\\ b',
  'k\\\n  ey',
  '\\u00e9',
  'hosts',
  'hosts[0]',
  'hosts[1]',
  'users[0].name',
  'users[1].age',
];
const PROPERTY_VALUES = [
  '',
  '0640',
  `\${a}`,
  'x # y',
  'é',
  '\\u00e9',
  '\\ lead',
  'tail  ',
  'one\\\n   two',
  'C:\\\\',
  'a=b:c',
  '\\=x',
];

export function drawPropertiesStack(prng: Prng): string[] {
  return stackOf(prng, () => {
    const lines = Array.from({ length: prng.int(1, 6) }, () => {
      const comment = prng.pick(['', '', '', '# about\n', '\n! about\\\n', '  ']);
      return (
        comment + prng.pick(PROPERTY_KEYS) + prng.pick(['=', ' = ', ':', ' ']) + prng.pick(PROPERTY_VALUES)
      );
    });
    return lines.join('\n') + (prng.chance(0.1) ? '\\' : '');
  });
}

const ENV_NAMES = ['NAME', 'http_proxy', 'URL', 'SENDER', 'PIN', 'TOKEN'];
const ENV_VALUES = [
  '',
  '004217',
  'off',
  '"two words"',
  "'a # b'",
  '"one\ntwo"',
  'a#b',
  'http://h:1/a',
  '"it\'s"',
];

/** `expected` is one file with the value that the stack stands for: each name's last line, after those of the names that it refers to. */
export function drawEnvStack(prng: Prng): { texts: string[]; expected: string } {
  const order = prng.shuffle([...ENV_NAMES]);
  const lastLines = new Map<string, string>();

  const texts = stackOf(prng, () => {
    const lines = pickSome(prng, ENV_NAMES, 1, 5).map((name) => {
      const known = order.slice(0, order.indexOf(name)).filter((other) => lastLines.has(other));
      const value =
        known.length > 0 && prng.chance(0.6) ? `"<\${${prng.pick(known)}}>"` : prng.pick(ENV_VALUES);
      lastLines.set(name, `${name}=${value}`);
      return `${prng.pick(['', '', 'export ', '# about\n'])}${name}=${value}${prng.chance(0.2) ? ' # why' : ''}`;
    });
    return lines.join('\n');
  });
  return {
    // A shell would take a carriage return for a part of the value.
    texts: texts.map((text) => text.replaceAll('\r', '')),
    expected: `${order.flatMap((name) => lastLines.get(name) ?? []).join('\n')}\n`,
  };
}

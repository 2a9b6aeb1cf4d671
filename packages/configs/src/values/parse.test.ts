import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConfigFormat } from '@muster/contract';
import { checkPlainJson, parseConfig } from './parse.ts';

const LONG = '12345678901234567890.123456789012345678901';

const VALUES: readonly (readonly [ConfigFormat, text: string, json: string])[] = [
  ['json', `{ // c\n "u": "a//b", /* c */ "n": [${LONG}, 1e400,],\n}`, `{"u":"a//b","n":[${LONG},1e400]}`],
  ['json', '{"b":1,"2":{"__proto__":null},}', '{"b":1,"2":{"__proto__":null}}'],
  ['yaml', `n: [${LONG}, 0x1F, 0o17, 0777, +.5, 1., 1e3]`, `{"n":[${LONG},31,15,777,0.5,1.0,1e3]}`],
  [
    'yaml',
    '[no, on, True, ~, "1", !!str 1, !!int "1", 2020-01-01]',
    '["no","on",true,null,"1","1",1,"2020-01-01"]',
  ],
  ['yaml', '1.10: a\ntrue: b\n__proto__: c\n"<<": d', '{"1.10":"a","true":"b","__proto__":"c","<<":"d"}'],
  [
    'yaml',
    '- &a {x: 1, y: 1}\n- &b {y: 2, z: 2}\n- {x: 0, <<: [*a, *b]}',
    '[{"x":1,"y":1},{"y":2,"z":2},{"x":0,"y":1,"z":2}]',
  ],
  ['yaml', 'a: &a {x: 1}\nb:\n  <<: *a\n  x: 2', '{"a":{"x":1},"b":{"x":2}}'],
  ['yaml', '---\na: |\n  x\n  y\n---\n', '{"a":"x\\ny\\n"}'],
  ['yaml', '---\n# rate: 20\n', '{}'],
  ['yaml', '%YAML 1.1\n---\n[off, "on", -0640, 1_000, 1:30, 1.5, 09]', '[false,"on",-416,1000,90,1.5,9]'],
  ['properties', 'a=1\n#---\n# a comment\na=2\n #---\na=3', '{"a":"3"}'],
  [
    'env',
    'TOKEN= # fill this in\nDb:Host=main\nDb:Pool=5\nA: b=c',
    '{"TOKEN":"","Db:Host":"main","Db:Pool":"5","A":"b=c"}',
  ],
  ['yaml', 'a: 5\u00a0km\u00a0!\nb: "\u00a0" # \u00a0', '{"a":"5\u00a0km\u00a0!","b":"\u00a0"}'],
  ['yaml', 'https://example.com', '"https://example.com"'],
  ['yaml', '"rate:20"', '"rate:20"'],
  ['env', `A=${'Ab/1'.repeat(16)}\nPASSWORD=\nB==`, `{"A":"${'Ab/1'.repeat(16)}","PASSWORD":"","B":"="}`],
  [
    'toml',
    `n = [${LONG}, 9_223_372_036_854_775_807, 0b11, +1.0]`,
    `{"n":[${LONG},9223372036854775807,3,1.0]}`,
  ],
  [
    'toml',
    't = [1979-05-27 07:32:00.123456z, 07:32, 1979-05-27]',
    '{"t":["1979-05-27T07:32:00.123456Z","07:32:00","1979-05-27"]}',
  ],
  [
    'toml',
    '[1.5]\ninf = [{ 7 = 8 }, "9 # ]"] # = 1\n[[__proto__]]',
    '{"1":{"5":{"inf":[{"7":8},"9 # ]"]}},"__proto__":[{}]}',
  ],
  [
    'properties',
    '# c\\\na.b = 1\nk\\\n  ey: x\\\n  y\\u00e9\nbare\na.b=2',
    '{"a.b":"2","key":"xyé","bare":""}',
  ],
  [
    'env',
    `export A=1 # c\nB="x\ny\\n\\$"\nC='$A'\nD=p$w\nA=2\n__proto__=`,
    '{"A":"2","B":"x\\ny\\n$","C":"$A","D":"p$w","__proto__":""}',
  ],
];

test('each format gives its value, also with CRLF and a byte order mark', async () => {
  for (const [format, text, json] of VALUES) {
    assert.equal(await parseConfig(format, text), json);
    assert.equal(await parseConfig(format, `\uFEFF${text.replaceAll('\n', '\r\n')}`), json);
  }
});

test('plain JSON and text stay as they are', async () => {
  const json = '{\r\n  "b": "\\u00e9",\r\n  "a": 1.50\r\n}\n';
  assert.equal(await parseConfig('json', `\uFEFF${json}`), json);
  assert.equal(checkPlainJson(`\uFEFF${json}`), json);
  assert.equal(JSON.parse(await parseConfig('text', `\uFEFF${json}`)), `\uFEFF${json}`);
});

/** Each mistake is in the second line. */
const MISTAKES: readonly (readonly [ConfigFormat, text: string, cause: RegExp])[] = [
  ['json', '{"rate":1,\n"r\\u0061te":2}', /the name "rate" is repeated/],
  ['json', '{"a":\nhunter2}', /double quotes/],
  ['json', '{"a":1\n"b":"hunter2"}', /comma/],
  ['json', '\n["hunter2\\x"]', /escape/],
  ['json', '// none\n', /expected a value/],
  ['yaml', '1: a\n"1": hunter2', /the name "1" is repeated/],
  ['yaml', 'a: 1\nb: *hunter2', /begins with \* in quotes/],
  ['yaml', 'a: 1\nb: !hunter2', /begins with ! in quotes/],
  ['yaml', 'a: 1\nb: !hunter2!x y', /begins with ! in quotes/],
  ['yaml', 'a: 1\nb: !!int hunter2', /does not fit its tag/],
  ['yaml', 'a: 1\nb: !secret hunter2', /from elsewhere/],
  ['yaml', 'a: 1\nb: hunter2: x', /needs quotes/],
  ['yaml', 'a:\n\tb: hunter2', /tab/],
  ['yaml', 'a: &a 1\n--- *a', /has no anchor/],
  ['yaml', 'a: 1\nb: {{hunter2}}', /key is a list or a mapping/],
  ['yaml', 'a: &a\n  - *a', /cycle/],
  ['yaml', 'a: 1\nb: -.inf', /infinity/],
  ['yaml', 'a: 1\n<<: hunter2', /needs a mapping/],
  ['toml', 'a = 1\na = "hunter2"', /repeated/],
  ['toml', 'a = 1\nb = hunter2', /needs quotes/],
  ['toml', 'a = 1\nb =\u00a0"hunter2"', /no-break space/],
  ['yaml', '# prod\na:\u00a0hunter2\nb: 1', /no-break space/],
  ['yaml', 'db:\n  password:\u00a0hunter2', /no-break space/],
  ['yaml', 'db:\n\u00a0\u00a0password: hunter2', /no-break space/],
  ['yaml', 'db:\n  password: \u00a0hunter2', /no-break space/],
  ['yaml', 'db:\n  password\u00a0: hunter2', /no-break space/],
  ['yaml', 'db:\n  password: hunter2\u00a0# old', /no-break space/],
  ['yaml', 'hosts:\n  -\u00a0hunter2', /no-break space/],
  ['yaml', '# prod\npassword:hunter2\nrate:20', /space after the colon/],
  ['yaml', '# prod\nPASSWORD=hunter2', /space after the colon/],
  ['toml', 'a = 1\nb = nan', /NaN/],
  ['toml', 'a = 1\nb = 2023-02-30', /invalid date/],
  ['properties', 'a=1\nb=C:\\users\\hunter2', /four hex digits/],
  ['env', 'A=1\nB="hunter2', /closing quote/],
  ['env', 'A=1\nhunter2', /NAME=VALUE/],
  ['env', `KEY=${'Ab/1'.repeat(16)}\nhunter2Zm9vYmFyYmF6cXV==`, /several lines needs quotes/],
  ['env', `KEY=${'Ab/1'.repeat(19)}\nhunter2Zm9v=\nA=1`, /several lines needs quotes/],
  ['text', 'a\nhunter2\ud800', /surrogate/],
];

test('a mistake has its line and its cause, and quotes no value', async () => {
  for (const [format, text, cause] of MISTAKES) {
    await assert.rejects(
      parseConfig(format, text),
      { name: 'ConfigTextError', line: 2, message: cause },
      text,
    );
    await assert.rejects(parseConfig(format, text), { message: /^line 2: (?!.*hunter2).*$/ }, text);
  }
});

test('an empty text and a merge conflict are refused in every format', async () => {
  const conflict = '# a\r\n<<<<<<< HEAD\r\na=1\r\n=======\r\na=2\r\n>>>>>>> main\r\n';
  for (const format of ['json', 'yaml', 'toml', 'properties', 'env', 'text'] as const) {
    for (const blank of ['', '\n', '\ufeff \t\r\n'])
      await assert.rejects(parseConfig(format, blank), /the text is empty/);
    await assert.rejects(parseConfig(format, conflict), { line: 2, message: /merge conflict/ });
  }
  await parseConfig('text', 'Heading\n=======\n');
});

test('a direct write must be plain JSON without a repeated name', () => {
  for (const text of ['{"a":1,}', '1 // c', '{"a":1,"a":2}', 'on', '', '01'])
    assert.throws(() => checkPlainJson(text), { name: 'ConfigTextError' }, text);
});

test('900 kB with 20,000 names fit in every format', async () => {
  const value = 'x'.repeat(36);
  const repeat = (line: (name: string) => string) =>
    Array.from({ length: 20_000 }, (_, i) => line(`K${i}`)).join('\n');
  const texts = {
    json: `{${repeat((name) => `"${name}":"${value}",`)}}`,
    yaml: repeat((name) => `${name}: "${value}"`),
    toml: repeat((name) => `${name} = "${value}"`),
    properties: repeat((name) => `${name} = ${value}`),
    env: repeat((name) => `${name}="${value}"`),
  };
  for (const [format, text] of Object.entries(texts)) {
    assert.ok(text.length >= 900_000);
    assert.equal(Object.keys(JSON.parse(await parseConfig(format as ConfigFormat, text))).length, 20_000);
  }
});

test('nesting is refused beyond 100 levels', async () => {
  const nest = (levels: number) => `${'['.repeat(levels)}1${']'.repeat(levels)}`;
  for (const [format, write] of [
    ['json', nest],
    ['yaml', nest],
    ['yaml', (levels: number) => `${'- '.repeat(levels)}1`],
    ['toml', (levels: number) => `a = ${nest(levels - 1)}`],
    ['toml', (levels: number) => `${'a.'.repeat(levels - 1)}a = 1`],
  ] as const) {
    await parseConfig(format, write(100));
    for (const levels of [101, 10_000])
      await assert.rejects(parseConfig(format, write(levels)), /may have 100 levels/);
  }
});

test('a text or a value past a limit is refused, also if aliases make it so', async () => {
  const double = (length: number) =>
    Array.from({ length }, (_, i) => `- &a${i + 1} [*a${i}, *a${i}]`).join('\n');
  const texts: readonly (readonly [ConfigFormat, string, RegExp])[] = [
    ['text', 'é'.repeat(600_000), /a configuration may have 1048576 bytes, and this one has 1200000/],
    ['text', '"'.repeat(700_000), /may have 1310720 bytes once it is written as JSON/],
    ['yaml', `- &a0 x\n${double(17)}`, /may have 200000 values/],
    ['yaml', `- &a0 ${'x'.repeat(100_000)}\n${double(4)}`, /may have 1310720 bytes/],
    ['yaml', `- &a0 x\n${double(60)}`, /line 19: the aliases up to here repeat too much/],
    ['yaml', `0x${'f'.repeat(1001)}`, /may have 1000 digits/],
    ['json', `{"${'x'.repeat(100_000)}":[${'1,'.repeat(1000)}]}`, /paths of all its values/],
  ];
  for (const [format, text, message] of texts) await assert.rejects(parseConfig(format, text), message);
});

/** Values whose names and strings are made of what some format gives a meaning to. */
import { fc } from '../../../test/support/fast-check.ts';

const PIECES = [
  ...' \t\n\r\f\'"\\`$#!:=,.-?*&|<>%@~[]{}aun0é😀\x00\x1b\x7f\x85\xa0\u2028\ufeff\uffff',
  ...['no', 'on', 'y', 'null', '0777', '1e3', '1:30', '2020-01-01', '<<', '---', '"""', '__proto__', '\nB=1'],
];

export const awkwardText = fc.string({ unit: fc.constantFrom(...PIECES), maxLength: 5 });

const scalar = fc.oneof(awkwardText, fc.boolean(), fc.integer(), fc.constantFrom(0.5, 1e21, -1.5e-7));

/** Objects without `null`, which TOML lacks. */
export const awkwardObject = fc.letrec((tie) => ({
  value: fc.oneof({ maxDepth: 3 }, scalar, fc.array(tie('value'), { maxLength: 3 }), tie('object')),
  object: fc.dictionary(awkwardText, tie('value'), { maxKeys: 4 }),
})).object;

export const awkwardStrings = fc.dictionary(awkwardText, awkwardText, { maxKeys: 6 });

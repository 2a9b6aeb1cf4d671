import { JsonText } from '@muster/contract';
import { describeRepeatedName } from '@muster/files';
import { printParseErrorCode, visit } from 'jsonc-parser';
import { DEPTH_MAX, TOO_DEEP, TOO_MANY_VALUES, VALUES_MAX } from '../syntax/limits.ts';
import { refuseAt } from '../syntax/mistake.ts';
import type { Tree, TreeMembers } from '../syntax/tree.ts';

const CAUSES: Record<ReturnType<typeof printParseErrorCode>, string> = {
  InvalidSymbol: 'this is not JSON: a name, a string, NaN or Infinity needs double quotes',
  InvalidNumberFormat: 'a number is malformed',
  PropertyNameExpected: 'expected a name in double quotes',
  ValueExpected: 'expected a value',
  ColonExpected: 'expected a colon after the name',
  CommaExpected: 'expected a comma before this',
  CloseBraceExpected: 'expected a closing }',
  CloseBracketExpected: 'expected a closing ]',
  EndOfFileExpected: 'expected nothing more after the value',
  InvalidCommentToken: 'plain JSON has no comments',
  UnexpectedEndOfComment: 'a comment has no closing */',
  UnexpectedEndOfString: 'a string has no closing quote in its line',
  UnexpectedEndOfNumber: 'a number is incomplete',
  InvalidUnicode: 'expected four hex digits after \\u',
  InvalidEscapeCharacter: 'a string has an unknown escape: write \\\\ for a backslash',
  InvalidCharacter: 'a string has a tab or another control character, which needs an escape',
  '<unknown ParseErrorCode>': 'this is not JSON',
};

/** Unless `isPlain`, the text may have comments and trailing commas. */
export function parseJson(text: string, { isPlain = false } = {}): Tree {
  const roots: Tree[] = [];
  const open: (TreeMembers | Tree[])[] = [roots];
  let name = '';
  let values = 0;

  const add = (tree: Tree, offset: number): void => {
    if (++values > VALUES_MAX) refuseAt(text, offset, TOO_MANY_VALUES);

    const parent = open.at(-1) as TreeMembers | Tree[];
    if (parent instanceof Map) parent.set(name, tree);
    else parent.push(tree);
  };
  const begin = (tree: TreeMembers | Tree[], offset: number): void => {
    if (open.length > DEPTH_MAX) refuseAt(text, offset, TOO_DEEP);

    add(tree, offset);
    open.push(tree);
  };

  visit(
    text,
    {
      onObjectBegin: (offset) => begin(new Map(), offset),
      onArrayBegin: (offset) => begin([], offset),
      onObjectEnd: () => open.pop(),
      onArrayEnd: () => open.pop(),
      onObjectProperty(next, offset) {
        if ((open.at(-1) as TreeMembers).has(next)) refuseAt(text, offset, describeRepeatedName(next));
        name = next;
      },
      onLiteralValue(value, offset, length) {
        add(typeof value === 'number' ? new JsonText(text.slice(offset, offset + length)) : value, offset);
      },
      onError: (code, offset) => refuseAt(text, offset, CAUSES[printParseErrorCode(code)]),
    },
    { allowTrailingComma: !isPlain, disallowComments: isPlain },
  );
  return roots[0] as Tree;
}

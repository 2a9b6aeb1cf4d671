import { printParseErrorCode, visit } from 'jsonc-parser';
import { DEPTH_MAX } from './limits.ts';
import { ConfigMistake, findLine } from './mistake.ts';
import { quote } from './paths.ts';
import { readTree, writeTree } from './tree.ts';

/** Returns plain JSON as it is. */
export function parseJson(text: string, isStrict: boolean): string {
  const names: Set<string>[] = [];
  const begin = (offset: number) => {
    if (names.push(new Set()) > DEPTH_MAX) throw new ConfigMistake('too deep', findLine(text, offset));
  };
  const end = () => void names.pop();
  visit(
    text,
    {
      onObjectBegin: begin,
      onArrayBegin: begin,
      onObjectEnd: end,
      onArrayEnd: end,
      onObjectProperty: (name, offset) => {
        const seen = names.at(-1) as Set<string>;
        if (seen.has(name))
          throw new ConfigMistake(`the name ${quote(name)} is repeated`, findLine(text, offset));
        seen.add(name);
      },
      onError: (code, offset) => {
        throw new ConfigMistake(printParseErrorCode(code), findLine(text, offset));
      },
    },
    { allowTrailingComma: !isStrict, disallowComments: isStrict },
  );
  const plain = text.replace(/("[^"\\]*(?:\\.[^"\\]*)*")|\/\/[^\r\n]*|\/\*.*?\*\//gs, '$1');
  try {
    JSON.parse(text);
    return text;
  } catch {
    return writeTree(readTree(plain));
  }
}

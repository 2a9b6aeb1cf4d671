import { TextMistake } from '@muster/files';
import { composeYaml, type Dialect, parseYamlSyntax, resolveCore } from '@muster/files/yaml';
import { ConfigMistake } from './mistake.ts';
import { toJsonNumber } from './numbers.ts';
import { pauseIfLong } from './pause.ts';
import type { Tree } from './tree.ts';

/** YAML 1.2, whose numbers keep their digits. */
const DIALECT: Dialect<Tree> = {
  resolve: (scalar, refuse) => resolveCore(scalar, refuse, toJsonNumber),
  documentsAdvice: 'put the values of each environment into a layer of its own',
};

/** A text with nothing but comments and `---` is an empty object, so that it changes nothing as a layer. */
export async function parseYaml(text: string): Promise<Tree> {
  try {
    const syntax = parseYamlSyntax(text);
    await pauseIfLong(text);
    const { root = new Map() } = composeYaml(syntax, DIALECT);
    return root;
  } catch (error) {
    throw error instanceof TextMistake ? new ConfigMistake(error.problem, error.line) : error;
  }
}

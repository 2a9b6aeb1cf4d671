import type { Rolldown } from 'tsdown';

/** The bundler writes each import on one line. */
const BUILTIN_IMPORT = /^import (?:(?:\* as )?([\w$]+),? )?(?:\{(.*)\} )?(?:from )?"(node:.+)";$/gm;

/**
 * Turns a bundle's imports of Node's modules into calls of `process.getBuiltinModule`. An import makes Node read every export of
 * the module, and so load all that it would load lazily: `node:http` brings a whole undici, and takes longer than Node's own start.
 */
export const getBuiltinsDirectly: Rolldown.Plugin = {
  name: 'get-builtins-directly',
  renderChunk: (code) =>
    code.replace(BUILTIN_IMPORT, (_, whole, names, id) => declareBindings(id, whole, names)),
};

/** `names` is the text between an import's braces. An import without bindings is left out, since it has no effect. */
function declareBindings(id: string, whole: string | undefined, names: string | undefined): string {
  const patterns = [whole, names && `{${names.replaceAll(' as ', ': ')}}`].filter(Boolean);
  return patterns.map((pattern) => `const ${pattern} = process.getBuiltinModule("${id}");`).join(' ');
}

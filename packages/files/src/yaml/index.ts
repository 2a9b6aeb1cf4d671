export { EVENT_ID, type Event, SCALAR_STYLE } from 'js-yaml';
export { composeDocuments, parseYaml, toPlainValue, type YamlDocument, type YamlValue } from './composer.ts';
export { CORE_DIALECT, type Dialect, isNull, resolveCore, type YamlScalar } from './dialects.ts';
export { parseYamlSyntax, type YamlSyntax } from './syntax.ts';

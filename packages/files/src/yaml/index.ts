export { composeYaml, parseYaml, toPlainValue, type YamlDocument, type YamlValue } from './composer.ts';
export { CORE_DIALECT, type Dialect, isNull, resolveCore, type Scalar } from './dialects.ts';
export { parseYamlSyntax } from './syntax.ts';

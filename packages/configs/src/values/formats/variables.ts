/** A value as environment variables. A server lists them, and `musterd` decides whether its program may get them. */
import { createObject, utf8 } from '@muster/base';
import { DEPTH_MAX, VALUE_BYTES_MAX } from '../syntax/limits.ts';
import { ConfigTextError, describeField, markName } from '../syntax/mistake.ts';
import { type SyntaxNode, toNode, toTree } from '../syntax/syntax.ts';
import { readTree, writeTree } from '../syntax/tree.ts';
import { type Assignment, listAssignments } from './assignments.ts';
import { type EnvScalar, restoreDollars } from './read-env.ts';

type Variable = {
  readonly name: string;
  readonly value: string;
  /** The path of the field that it comes from. */
  readonly path: string;
};

/** Linux starts no program with a longer `NAME=VALUE`. */
const VARIABLE_BYTES_MAX = 128 * 1024 - 1;

/** `${NAME}`, `${NAME:-fallback}` and `${NAME-fallback}`. */
const PLACEHOLDER = /\$\{([A-Za-z_]\w*)(?:(:?-)([^{}]*))?\}/g;

const SET_BY_MUSTER = /^(?:PORT|MUSTER_.*)$/;

/** These tell the system, a shell or a runtime which code to load. A star stands for any characters. */
const CODE_LOADERS = {
  system:
    'PATH HOME LD_* DYLD_* GCONV_PATH GLIBC_TUNABLES OPENSSL_CONF OPENSSL_ENGINES OPENSSL_MODULES XDG_CONFIG_HOME',
  shells: 'SHELL BASH_ENV BASH_FUNC_* BASHOPTS SHELLOPTS IFS PS4 PROMPT_COMMAND CDPATH FPATH ZDOTDIR',
  node: 'NODE_OPTIONS NODE_PATH NODE_REPL_EXTERNAL_MODULE NODE_COMPILE_CACHE NPM_CONFIG_* BUN_OPTIONS',
  python:
    'PYTHONPATH PYTHONHOME PYTHONSTARTUP PYTHONUSERBASE PYTHONBREAKPOINT PYTHONWARNINGS PYTHONPLATLIBDIR PYTHONPYCACHEPREFIX',
  java: 'JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS JAVA_OPTIONS JAVA_OPTS JAVA_HOME CLASSPATH CATALINA_OPTS MAVEN_OPTS GRADLE_OPTS',
  dotnet:
    'DOTNET_STARTUP_HOOKS DOTNET_ADDITIONAL_DEPS DOTNET_ROOT* DOTNET_PROFILER* CORECLR_* ASPNETCORE_HOSTINGSTARTUPASSEMBLIES',
  ruby: 'RUBYOPT RUBYLIB GEM_PATH GEM_HOME BUNDLE_GEMFILE',
  others:
    'PERL5OPT PERL5LIB PERL5DB PERLLIB PHPRC PHP_INI_SCAN_DIR LUA_INIT* LUA_PATH* LUA_CPATH* ERL_*FLAGS ERL_LIBS ELIXIR_ERL_OPTIONS GOFLAGS GIT_SSH GIT_SSH_COMMAND GIT_EXEC_PATH GIT_CONFIG*',
};
const LOADS_CODE = new RegExp(
  `^(?:${Object.values(CODE_LOADERS).join(' ').replaceAll(' ', '|').replaceAll('*', '.*')})$`,
);

/** Lists the variables of merged layers by their names. A scalar is its text as written, a list is JSON, and `null` is none. */
export function listVariables(merged: SyntaxNode, layers: readonly SyntaxNode[]): Variable[] {
  const finals = listAssignments(merged, layers).filter(({ isFinal }) => isFinal);
  const expand = createExpander(new Map(finals.map((final) => [final.name, final])));
  const variables = finals.map((final) => ({ name: final.name, value: expand(final, 0), path: final.path }));
  return variables.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The returned function replaces the placeholders whose names the layers have. One that leads back to itself stays. */
function createExpander(finals: ReadonlyMap<string, Assignment>) {
  /** An assignment has no value while it is being expanded. */
  const values = new Map<Assignment, string | undefined>();
  let addedChars = 0;

  const expand = (assignment: Assignment, depth: number): string => {
    const { template } = assignment.field.node as EnvScalar;
    const known = values.get(assignment);
    if (known !== undefined || template === undefined) return known ?? toText(assignment);

    const replace = (placeholder: string, name: string, operator?: string, fallback?: string): string => {
      const referent = assignment.referents.get(name) ?? finals.get(name);
      if (!referent || (values.has(referent) && values.get(referent) === undefined)) return placeholder;

      const value = depth < DEPTH_MAX ? expand(referent, depth + 1) : undefined;
      addedChars += value?.length ?? Number.POSITIVE_INFINITY;
      if (addedChars > VALUE_BYTES_MAX)
        throw new ConfigTextError(`${describeField(assignment.path)} refers to too much through \${NAME}`);
      return (value === '' && operator === ':-' ? fallback : value) as string;
    };

    values.set(assignment, undefined);
    const value = restoreDollars(template.replace(PLACEHOLDER, replace));
    values.set(assignment, value);
    return value;
  };
  return expand;
}

/** Returns the value of an assignment without replacing anything. */
export function toText({ field: { node }, path }: Assignment): string {
  const text = node.kind === 'scalar' ? node.text : writeTree(toTree(node));
  if (!/[\0\p{Cs}]/u.test(text)) return text;
  throw new ConfigTextError(
    `${describeField(path)} has the character NUL or half a surrogate pair, which a variable cannot hold`,
  );
}

/**
 * Returns the variables for a program, from the JSON of their list. A cache of 1.0.0-rc.3 has the merged value instead.
 * Throws a `ConfigTextError` if a program cannot or may not get one.
 */
export function toVariables(json: string): Record<string, string> {
  const variables: Variable[] = json.startsWith('[')
    ? JSON.parse(json)
    : listVariables(toNode(readTree(json), { format: 'json', rank: 0 }), []);
  for (const { name, value, path } of variables) {
    const problem = findProblem(name, value);
    if (problem) throw new ConfigTextError(`${describeField(path)} would set ${markName(name)}, ${problem}`);
  }
  return createObject(variables.map(({ name, value }) => [name, value]));
}

function findProblem(name: string, value: string): string | undefined {
  if (SET_BY_MUSTER.test(name.toUpperCase())) return 'which only Muster sets';
  if (LOADS_CODE.test(name.toUpperCase()))
    return `which loads code, so a configuration may not set it. Rename the field, and let the service pass it on: environment: { ${markName(name)}: "\${OTHER_NAME}" }`;
  if (value.includes('\0')) return 'but a variable cannot hold the character NUL';
  if (utf8(`${name}=${value}`).length > VARIABLE_BYTES_MAX)
    return `but a variable may have ${VARIABLE_BYTES_MAX} bytes: deliver it as a file`;
  return undefined;
}

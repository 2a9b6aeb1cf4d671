/** A value as environment variables: `limits.rate` is `LIMITS_RATE`. */
import { createObject, utf8 } from '@muster/base';
import { extendPath } from '@muster/contract';
import { ConfigMistake, describeField } from './mistake.ts';
import { readTree, type Tree, writeTree } from './tree.ts';

type Variable = {
  /** The path of the field that it comes from. */
  readonly path: string;
  readonly value: string;
};

/** Linux starts no program with a longer `NAME=VALUE`. */
const VARIABLE_BYTES_MAX = 128 * 1024 - 1;

const NAME_CHARS_MAX = 1000;

/** A name such as `TF_VAR_region` or `Logging__LogLevel` was written for a variable, and its letter case may matter. */
const VARIABLE_NAME = /^[A-Z][A-Za-z\d]*_\w*$/;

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

/** Returns the variables for a program. Throws a `ConfigMistake` if the value has a field that cannot or may not be one. */
export function toVariables(json: string): Record<string, string> {
  const variables = [...listVariables(readTree(json))];
  for (const [name, { path, value }] of variables) {
    const problem = findProblem(name, value);
    if (problem) throw new ConfigMistake(`${describeField(path)} would set ${name}, ${problem}`);
  }
  return createObject(variables.map(([name, { value }]) => [name, value]));
}

function findProblem(name: string, value: string): string | undefined {
  if (SET_BY_MUSTER.test(name.toUpperCase())) return 'which only Muster sets';
  if (LOADS_CODE.test(name.toUpperCase())) return 'which loads code, so a configuration may not set it';
  if (utf8(`${name}=${value}`).length > VARIABLE_BYTES_MAX)
    return `but a variable may have ${VARIABLE_BYTES_MAX} bytes: deliver it as a file`;
  return undefined;
}

/** A list is one variable with JSON, and `null` is none. `keptNames` are names at the top that stay as they are. */
export function listVariables(root: Tree, keptNames?: ReadonlySet<string>): Map<string, Variable> {
  if (!(root instanceof Map))
    throw new ConfigMistake('the value is not an object, so it has no fields to make variables of');

  const variables = new Map<string, Variable>();
  const visit = (name: string, path: string, tree: Tree): void => {
    if (tree instanceof Map) {
      for (const [inner, member] of tree)
        visit(`${name}_${toCapitals(inner)}`, extendPath(path, inner), member);
    } else if (tree !== null) {
      addVariable(variables, name, { path, value: typeof tree === 'string' ? tree : writeTree(tree) });
    }
  };

  for (const [name, member] of root) {
    const isVariableName = VARIABLE_NAME.test(name) || keptNames?.has(name);
    const isKept = isVariableName && !(member instanceof Map);
    visit(isKept ? name : toCapitals(name), extendPath('', name), member);
  }
  return variables;
}

function toCapitals(name: string): string {
  return name.replace(/\W/gu, '_').toUpperCase();
}

function addVariable(variables: Map<string, Variable>, name: string, variable: Variable): void {
  const refuse = (problem: string): never => {
    throw new ConfigMistake(`${describeField(variable.path)} ${problem}`);
  };

  if (!/^[A-Za-z_]/.test(name)) refuse('cannot be a variable, whose name must begin with a letter or _');
  if (name.length > NAME_CHARS_MAX)
    refuse(`cannot be a variable, whose name may have ${NAME_CHARS_MAX} characters`);
  if (/[\0\p{Cs}]/u.test(variable.value))
    refuse('has the character NUL or half a surrogate pair, which a variable cannot hold');

  const other = variables.get(name);
  if (other) refuse(`and ${describeField(other.path)} would both set ${name}`);
  variables.set(name, variable);
}

/** Turns the values of a service's `configs` into files and variables, and runs the commands that see them. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { findUser } from '@muster/cli/process-tree';
import { ConfigTextError, hideNames, toVariables, writeConfig } from '@muster/configs/values';
import { type ConfigSelection, decodeBinaryValue, getFormatOfFile } from '@muster/contract';
import { FieldError } from '@muster/services';
import type {
  CommandLine,
  ConfigFolder,
  ConfigSpec,
  ConfigValues,
  Fault,
  RunningCommand,
  ServiceSpec,
} from '@muster/supervisor';
import { freePort } from '../process/ports.ts';
import { runConfigCommand } from './config-command.ts';
import {
  checkPlaceholders,
  type LaunchContext,
  type LaunchPlan,
  listProxyVariables,
  planLaunch,
} from './launch.ts';
import { PrivateFolder } from './private-folder.ts';

/** A shell or another wrapper adds some variables before it starts the program. */
const SPARE_BYTES = 4096;

/** Returns the format in which an entry asks for its layers as they were written. Plain JSON and texts arrive so anyway, and comments would break most readers of JSON. */
export function findWrittenFormat({ target }: ConfigSpec): ConfigSelection['format'] {
  const format = target === undefined ? undefined : getFormatOfFile(target);
  return format === 'json' || format === 'text' ? undefined : format;
}

/** What one program has got of its `configs`. A service without files has no folder on the disk. */
export class ConfigDelivery implements ConfigFolder {
  /** The program's process id, for a `reload` command. */
  pid: number | undefined;
  /** Whether any value so far was a secret. */
  hasSecret = false;

  readonly #spec: ServiceSpec;
  readonly #context: LaunchContext;
  readonly #folder: PrivateFolder | undefined;
  #variables: Readonly<Record<string, string>> = {};
  #values: ConfigValues = [];
  /** The entries whose values the last `write` has changed. */
  #changed: readonly ConfigSpec[] = [];

  constructor(spec: ServiceSpec, context: LaunchContext) {
    this.#spec = spec;
    this.#context = context;
    this.#folder = spec.configs.some(({ target }) => target) ? new PrivateFolder() : undefined;
  }

  write(values: ConfigValues): Fault | undefined {
    this.hasSecret ||= values.some(({ isSecret }) => isSecret);
    this.#changed = this.#spec.configs.filter(
      (_, index) => values[index]?.text !== this.#values[index]?.text,
    );
    this.#values = values;

    try {
      const { files, variables } = convertValues(this.#spec, values);
      this.#handOver();
      this.#folder?.write(files);
      this.#variables = variables;
      return undefined;
    } catch (error) {
      const { message } = error as Error;
      return {
        reason: error instanceof ConfigTextError ? message : `its files cannot be written: ${message}`,
      };
    }
  }

  listRead(): readonly string[] {
    return this.#folder?.listRead() ?? [];
  }

  /** Plans the start of the program itself. */
  plan(): LaunchPlan {
    return planLaunch(this.#spec, this.#describe(this.#spec.configs.find(({ target }) => target)));
  }

  /** Returns a fault if a placeholder of the service names a variable that the values do not set. */
  findUnsetVariable(): Fault | undefined {
    try {
      checkPlaceholders(this.#spec, this.#describe(this.#spec.configs.find(({ target }) => target)));
      return undefined;
    } catch (error) {
      if (error instanceof FieldError) return { reason: error.message };
      throw error;
    }
  }

  /** Returns a fault if the system would not start a program with all of these variables. Only a start tells its limit. */
  findExcess(): Fault | undefined {
    if (Object.keys(this.#variables).length === 0) return undefined;

    const { command, env } = this.plan();
    try {
      const args = ['--version', '--', ...command, ' '.repeat(SPARE_BYTES)];
      spawn(process.execPath, args, { env, stdio: 'ignore' })
        .on('error', () => {})
        .kill('SIGKILL');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'E2BIG')
        return {
          reason: 'its variables are together too large for this system: give the program a file instead',
        };
    }
    return undefined;
  }

  runCheck(entry: ConfigSpec, command: CommandLine): RunningCommand {
    return this.#runCommand('check', command, this.#describe(entry));
  }

  /** Entries may share a command. It runs for each of their changed files, because it may read only `MUSTER_CONFIG_FILE`. */
  run(command: CommandLine): RunningCommand {
    const isOwner = ({ reload }: ConfigSpec) =>
      reload && 'command' in reload && String(reload.command) === String(command);
    let isCancelled = false;
    let running: RunningCommand | undefined;

    const findFault = async (): Promise<Fault | undefined> => {
      for (const entry of this.#changed.filter(isOwner)) {
        if (isCancelled) return { reason: 'its reload was cancelled' };
        running = this.#runReload(entry, command);
        const fault = await running.fault;
        if (fault) return fault;
      }
      return undefined;
    };

    return {
      fault: findFault(),
      cancel() {
        isCancelled = true;
        running?.cancel();
      },
    };
  }

  remove(): void {
    this.#folder?.remove();
  }

  /** PgBouncer starts as root, changes its user, and reads its files as that user at a reload. */
  #handOver(): void {
    const uid = this.pid !== undefined && process.geteuid?.() === 0 ? findUser(this.pid) : undefined;
    if (uid) this.#folder?.handOver(uid);
  }

  /** `MUSTER_CONFIG_FILE` is the file of `entry`, if that has one. */
  #describe(entry: ConfigSpec | undefined): LaunchContext {
    const folder = this.#folder?.path;
    const delivered = {
      ...this.#variables,
      ...(folder && { MUSTER_CONFIG_DIR: folder }),
      ...(folder && entry?.target && { MUSTER_CONFIG_FILE: join(folder, entry.target) }),
    };
    return { ...this.#context, delivered };
  }

  #runReload(entry: ConfigSpec, command: CommandLine): RunningCommand {
    const context = this.#describe(entry);
    const delivered = { ...context.delivered, MUSTER_PID: String(this.pid) };
    return this.#runCommand('reload', command, { ...context, delivered });
  }

  #runCommand(name: string, command: CommandLine, context: LaunchContext): RunningCommand {
    const plan = planLaunch({ ...this.#spec, command }, context);
    const isOwn = ([variable]: [string, unknown]): boolean =>
      variable !== 'PORT' && !Object.hasOwn(context.delivered ?? {}, variable);
    const masked = Object.fromEntries(Object.entries({ ...this.#spec.dotEnv, ...plan.env }).filter(isOwn));
    return runConfigCommand(name, plan, { cwd: this.#spec.directory, folder: this.#folder?.path, masked });
  }
}

/** Implements `LocalConfigs.check`. The values get a folder of their own, so that no running program sees them. */
export function checkValues(
  spec: ServiceSpec,
  values: ConfigValues,
  describeLaunch: (port: number) => LaunchContext,
): RunningCommand {
  let isCancelled = false;
  let delivery: ConfigDelivery | undefined;
  let running: RunningCommand | undefined;

  const findFault = async (): Promise<Fault | undefined> => {
    const port = spec.port ?? (await freePort(0)) ?? 0;
    if (isCancelled) return undefined;

    delivery = new ConfigDelivery(spec, describeLaunch(port));
    const isComplete = values.every(({ text }) => text !== undefined);
    let fault =
      delivery.write(values) ??
      (isComplete ? delivery.findUnsetVariable() : undefined) ??
      delivery.findExcess();

    for (const [index, entry] of spec.configs.entries()) {
      if (fault || isCancelled) break;
      if (entry.check === undefined || values[index]?.text === undefined) continue;
      running = delivery.runCheck(entry, entry.check);
      fault = await running.fault;
    }
    return fault;
  };

  return {
    fault: findFault().finally(() => delivery?.remove()),
    cancel() {
      isCancelled = true;
      running?.cancel();
      delivery?.remove();
    },
  };
}

/** Leaves out a value without a text. Throws a `ConfigTextError`, which quotes no value, and no field of a secret. */
function convertValues(spec: ServiceSpec, values: ConfigValues) {
  const files = new Map<string, string | Uint8Array>();
  const variables = new Map<string, string>();
  /** What has set each variable. */
  const proxy = { source: "Muster's proxy", isSecret: false };
  const setters = new Map(listProxyVariables(spec).map((name) => [name, proxy]));

  for (const [index, { source, target }] of spec.configs.entries()) {
    const { text, isSecret = false } = values[index] ?? {};
    if (text === undefined) continue;

    const convert = <T>(run: () => T): T => (isSecret ? withoutNames(run) : run());
    const bytes = decodeBinaryValue(text);
    if (target !== undefined) {
      files.set(target, bytes ?? convert(() => writeConfig(getFormatOfFile(target), text)));
      continue;
    }
    if (bytes) throw new ConfigTextError(`${source.join()} is a binary file, which needs a target`);

    for (const [name, value] of Object.entries(convert(() => toVariables(text)))) {
      const rival = setters.get(name);
      const shown = isSecret && rival?.isSecret ? 'the same variable' : name;
      if (rival) throw new ConfigTextError(`${source.join()} and ${rival.source} would both set ${shown}`);
      setters.set(name, { source: source.join(), isSecret });
      variables.set(name, value);
    }
  }
  return { files, variables: Object.fromEntries(variables) };
}

function withoutNames<T>(convert: () => T): T {
  try {
    return convert();
  } catch (error) {
    throw hideNames(error);
  }
}

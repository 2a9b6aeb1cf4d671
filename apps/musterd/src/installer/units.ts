/** `musterd init service` and `musterd init up`, which write units for systemd. */
import { existsSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { basename, dirname, resolve } from 'node:path';
import { bool, CommandFailure, string } from '@muster/cli/command-line';
import { DEADLINES, type ServiceSpec } from '@muster/supervisor';
import { findLogicalFolder } from '../application/release-link.ts';
import { readApplication } from '../definition/file.ts';
import { parseService, SERVICE_FLAGS, SERVICE_USAGE } from '../definition/flags.ts';
import type { CliCommand, Invocation } from '../process/command.ts';

/** A start gets this long beyond the time after which the program counts as unhealthy, and a stop beyond the supervisor's limits. */
const SPARE_MS = 30_000;

/** The unit's `WorkingDirectory` stands for `--directory`. It passes all other flags on to `run`. */
const { directory: _, ...RUN_FLAGS } = SERVICE_FLAGS;

const CONFIG_DIRECTORIES = `# The files of configurations go when the unit stops. Their cache stays, for a start while the registry is away.
RuntimeDirectory=musterd-%N
CacheDirectory=musterd-%p
`;

const JOB_SETTINGS = `# The unit ends with the job's exit status, and its timer does not start it while it runs.
Type=oneshot
`;

/** Each text is escaped for systemd already. */
type Unit = {
  readonly description: string;
  /** The user of the system who runs the programs. */
  readonly user: string;
  readonly directory: string;
  /** Each is `NAME=VALUE`. */
  readonly variables: readonly string[];
  /** The arguments of `musterd`. */
  readonly words: readonly string[];
  /** The services that the unit runs. At worst they start and stop one after another. */
  readonly specs: readonly ServiceSpec[];
  /** When a timer starts the unit, if that runs a job. */
  readonly schedule?: string | undefined;
};

export const INIT_SERVICE: CliCommand = {
  name: 'service',
  summary: 'Writes a unit for systemd that runs one service under `musterd run`',
  usage: SERVICE_USAGE,
  description: `It takes the flags of \`musterd run\`, and the registry in MUSTER_ENDPOINTS. If that has TLS, the service logs in with the
folder of \`musterd cert issue\`, copied to /etc/NAME. \`systemctl restart\` drains the old instance, returns when the new
one serves, and fails if it does not. With --job, a timer starts the unit.`,
  examples: [
    'musterd init service orders --upstream payments -- node server.js',
    'musterd init service orders --per-version -- node server.js',
    "musterd init service billing --job --schedule '*-*-01 03:00' -- ./billing",
  ],
  flags: {
    directory: string("The program's folder on its hosts. The default is /opt/NAME."),
    'system-user': string('The user of the system who runs the program. The default is NAME.'),
    'per-version': bool(
      'Writes the template NAME@.service. NAME@2.0 then runs the version 2.0 from the subfolder 2.0, beside other versions.',
    ),
    schedule: string(
      "When the timer of a job fires, in the syntax of systemd's OnCalendar. The default is daily.",
    ),
    ...RUN_FLAGS,
  },
  run: writeServiceUnit,
};

export const INIT_UP: CliCommand = {
  name: 'up',
  summary: "Writes a unit for systemd that runs this folder's muster.yaml, on one small host",
  usage: '[FLAGS]',
  arity: [0, 0],
  description:
    'All programs run as one user, and end together with `up`. Give programs that do not trust each other `musterd init service`.',
  flags: {
    file: string('The file with the services.', 'muster.yaml', { file: true, short: 'f' }),
    'system-user': string('The user of the system who runs the programs. The default is you.'),
  },
  run: writeUpUnit,
};

function writeServiceUnit(invocation: Invocation): void {
  const { flags, args } = invocation;
  const spec = parseService('musterd init service', {
    ...invocation,
    flags: { ...flags, directory: undefined },
  });
  const endpoints = process.env.MUSTER_ENDPOINTS;
  if (!endpoints)
    throw new CommandFailure('set MUSTER_ENDPOINTS to the registry that the service is to use', 2);
  const isTemplate = flags['per-version'] as boolean;
  if (isTemplate && (flags.version || flags.id))
    throw new CommandFailure(
      "with --per-version, the unit's name gives the version, and each instance needs its own id: leave out --version and --id",
      2,
    );

  if (isTemplate && (flags.job || flags.worker))
    throw new CommandFailure(
      '--per-version runs two versions side by side, which a job or a worker must not do',
      2,
    );
  if (flags.schedule && spec.kind !== 'job') throw new CommandFailure('--schedule needs --job', 2);

  const schedule = spec.kind === 'job' ? (flags.schedule as string) || 'daily' : undefined;
  const location = copyVariables('MUSTER_ENDPOINTS', 'MUSTER_NAMESPACE');
  const { name } = spec;
  const user = (flags['system-user'] as string) || name;
  const directory = escapePath(resolve((flags.directory as string) || `/opt/${name}`));
  const hasTls = endpoints.includes('https:');
  const login = [
    `MUSTER_CACERT=/etc/${name}/ca.pem`,
    `MUSTER_CERT=/etc/${name}/client.pem`,
    `MUSTER_KEY=/etc/${name}/client-key.pem`,
  ];
  const version = isTemplate ? ['--version=%i'] : [];

  const file = isTemplate ? `${name}@.service` : `${name}.service`;
  const files = writeUnit(file, {
    description: isTemplate ? `${name} %i` : name,
    user: escapePath(user),
    directory: isTemplate ? `${directory}/%i` : directory,
    variables: hasTls ? [...location, ...login] : location,
    words: [
      'run',
      name,
      ...version,
      ...[...formatRunFlags(flags), '--', ...args.slice(1)].map(quoteArgument),
    ],
    specs: [spec],
    schedule,
  });

  const hosts = schedule
    ? `on the one host that is to run the job (${schedule}), with`
    : 'on each host that has';
  const enabled = schedule ? `${name}.timer` : isTemplate ? `${name}@VERSION` : name;
  console.log(
    `Written: ${files.join(', ')}. Then, ${hosts} musterd installed globally:\n  sudo useradd --system ${user}`,
  );
  if (hasTls)
    console.log(
      `  sudo install -D -o ${user} -m 600 -t /etc/${name} ${name}/*.pem   (from musterd cert issue)`,
    );
  console.log(`  sudo cp ${files.join(' ')} /etc/systemd/system/\n  sudo systemctl enable --now ${enabled}`);
}

function writeUpUnit({ flags }: Invocation): void {
  const specs = readApplication({ file: flags.file as string, env: process.env }, []);
  const path = resolve(findLogicalFolder(), flags.file as string);
  const directory = dirname(path);

  const file = 'muster-up.service';
  writeUnit(file, {
    description: escapePath(`The services of ${basename(path)} in ${directory}`),
    user: escapePath((flags['system-user'] as string) || userInfo().username),
    directory: escapePath(directory),
    // The commands in the file may rely on the user's PATH. The user's login is not for the services.
    variables: copyVariables('PATH', 'MUSTER_ENDPOINTS', 'MUSTER_CACERT', 'MUSTER_NAMESPACE'),
    words: ['up', quoteArgument(`--file=${path}`)],
    specs,
  });
  console.log(
    `Written: ${file}. Then:\n  sudo cp ${file} /etc/systemd/system/\n  sudo systemctl enable --now muster-up`,
  );
}

/** Returns the names of the files. */
function writeUnit(file: string, unit: Unit): string[] {
  const texts = new Map([[file, formatService(unit)]]);
  if (unit.schedule)
    texts.set(file.replace(/service$/, 'timer'), formatTimer(unit.description, unit.schedule));

  const files = [...texts.keys()];
  const there = files.filter((name) => existsSync(name));
  if (there.length > 0)
    throw new CommandFailure(`nothing was written: ${there.join(' and ')} would be overwritten`);
  for (const [name, text] of texts) writeFileSync(name, text);
  return files;
}

function formatService({ description, user, directory, variables, words, specs, schedule }: Unit): string {
  return `[Unit]
Description=${description}
Wants=network-online.target
# On a host that also runs a member, the member must outlast the drain.
After=network-online.target muster.service

[Service]
User=${user}
WorkingDirectory=${directory}
${variables.map((variable) => `Environment=${variable}`).join('\n')}
ExecStart=/usr/bin/env musterd ${words.join(' ')}
${specs.some(({ configs }) => configs.length > 0) ? CONFIG_DIRECTORIES : ''}\
# Only musterd gets SIGTERM, and passes it on after the drain. By default, systemd would signal the programs at once.
KillMode=mixed
TimeoutStopSec=${addUpSeconds(specs, estimateStopMs)}
NoNewPrivileges=yes
LimitNOFILE=65536
${schedule ? JOB_SETTINGS : formatDaemonSettings(specs)}`;
}

function formatDaemonSettings(specs: readonly ServiceSpec[]): string {
  return `# A start succeeds only when musterd reports that the programs serve.
Type=notify
NotifyAccess=all
TimeoutStartSec=${addUpSeconds(specs, ({ startPeriodMs, health }) => startPeriodMs ?? health.startLimitMs)}
# Java and shells exit with 143 at SIGTERM.
SuccessExitStatus=143
Restart=on-failure
RestartSec=5

[Install]
WantedBy=multi-user.target
`;
}

function formatTimer(description: string, schedule: string): string {
  return `[Unit]
Description=${description}

[Timer]
OnCalendar=${escapePath(schedule)}
# A run that was due while the host was off follows its next boot.
Persistent=true

[Install]
WantedBy=timers.target
`;
}

function addUpSeconds(specs: readonly ServiceSpec[], measureMs: (spec: ServiceSpec) => number): number {
  return Math.ceil(specs.reduce((sum, spec) => sum + measureMs(spec), SPARE_MS) / 1000);
}

function estimateStopMs({ lingerMs = 0, finishMs, graceMs }: ServiceSpec): number {
  const limits = DEADLINES.stopBy.signal;
  return lingerMs + (finishMs ?? limits.unansweredMs) + (graceMs ?? 2 * limits.graceMs);
}

function formatRunFlags(flags: Invocation['flags']): string[] {
  return Object.keys(RUN_FLAGS).flatMap((name) =>
    [flags[name] ?? []].flat().map((value) => `--${name}=${value}`),
  );
}

function copyVariables(...names: string[]): string[] {
  return names.filter((name) => process.env[name]).map((name) => quote(`${name}=${process.env[name]}`));
}

/** In a command, systemd would also expand variables (systemd.service(5)). */
function quoteArgument(word: string): string {
  return quote(word.replaceAll('$', '$$$$'));
}

/** systemd reads JSON's escapes within double quotes, and `%` begins one of its specifiers (systemd.syntax(7)). */
function quote(word: string): string {
  const escaped = word.replaceAll('%', '%%');
  return /^[\w@%$+=:,./-]+$/.test(escaped) ? escaped : JSON.stringify(escaped);
}

/** Settings that take one path or one name know no quotes. */
function escapePath(text: string): string {
  if (/[\n\\]/.test(text))
    throw new CommandFailure(`a unit cannot name ${JSON.stringify(text)}: choose a plainer name`, 2);
  return text.replaceAll('%', '%%');
}

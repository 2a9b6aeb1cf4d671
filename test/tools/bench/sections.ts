/** The sections of `docs/benchmarks.md`, and the programs that print their tables. The page itself describes the methods. */

export type Command = {
  /** Node's arguments, with paths from this folder. */
  readonly args: readonly string[];
  /** The further arguments that make the work small. Default: `--quick`. */
  readonly quick?: readonly string[];
};

export type Section = {
  readonly name: string;
  readonly heading: string;
  readonly commands: readonly Command[];
  /** The section is measured only if `--only` names it. */
  readonly isOnRequest?: boolean;
};

/** These are the scenarios with the longest waits. */
const NEIGHBOURS = [
  'big-values-20-writers',
  'txn-128-puts-20-writers',
  'delete-100k-keys',
  'range-compares-25-writers',
  'nested-txn',
];

const runStages = (...args: string[]): Command[] => [{ args: ['stages/main.ts', ...args] }];

export function listSections(): Section[] {
  return [
    {
      name: 'registry',
      heading: 'The registry',
      commands: runStages('requests', 'large registry', 'subscribers'),
    },
    { name: 'prefix', heading: 'Discovery by prefix', commands: [{ args: ['prefix/main.ts'] }] },
    {
      name: 'fleet',
      heading: 'Fleets and deploys',
      commands: runStages('fleet', 'fleet restart', 'deploy', 'application'),
    },
    {
      name: 'large-fleet',
      heading: 'A large fleet',
      commands: runStages('large fleet', '--programs=muster'),
      isOnRequest: true,
    },
    {
      name: 'cost',
      heading: "The cost of a registry's writes",
      commands: [{ args: ['cost/main.ts', '--runs=1'], quick: ['--instances=200', '--wait=0'] }],
    },
    {
      name: 'store',
      heading: 'The store',
      commands: runStages('put and range', 'gRPC', 'watch', 'many keys', 'three nodes', 'write latency'),
    },
    {
      name: 'configs',
      heading: 'Configurations',
      commands: [
        { args: ['configs/serving.ts'] },
        { args: ['configs/main.ts'], quick: ['--readers=20', '--rounds=1', '--seconds=4'] },
        { args: ['secrets/main.ts'] },
      ],
    },
    { name: 'merging', heading: 'Merging layers', commands: [{ args: ['--expose-gc', 'merging/main.ts'] }] },
    { name: 'calls', heading: 'Calls by name', commands: [{ args: ['--expose-gc', 'calls/main.ts'] }] },
    {
      name: 'counting',
      heading: "Counting a server's answers",
      commands: [{ args: ['counting/main.ts'], quick: ['--seconds=1'] }],
    },
    { name: 'adapters', heading: "DNS and Consul's API", commands: [{ args: ['adapters/main.ts'] }] },
    {
      name: 'busy',
      heading: 'Calls to a busy service',
      commands: [
        {
          args: ['busy/main.ts', '--runs=1', '--seconds=7'],
          quick: ['--scenes=even', '--callers=2', '--instances=2', '--seconds=1'],
        },
      ],
    },
    {
      name: 'proxy',
      heading: 'The proxy',
      commands: [{ args: ['proxy/main.ts', '--seconds=3'], quick: ['--rounds=1', '--seconds=1'] }],
    },
    { name: 'starts', heading: 'Starting a command', commands: [{ args: ['starts/main.ts'] }] },
    {
      name: 'neighbours',
      heading: 'Neighbours',
      commands: [
        {
          args: ['../neighbours/main.ts', '--seconds=8', `--only=${NEIGHBOURS}`],
          quick: ['--seconds=1', '--only=nested-txn'],
        },
      ],
    },
    { name: 'verdicts', heading: 'Verdicts', commands: [{ args: ['verdicts/main.ts'] }], isOnRequest: true },
    {
      name: 'huge-store',
      heading: 'Ten million keys',
      commands: runStages('huge store', '--programs=muster'),
      isOnRequest: true,
    },
  ];
}

/** Returns the named sections, or without names those of a usual run. */
export function chooseSections(names: readonly string[] | undefined): Section[] {
  const sections = listSections();
  if (!names) return sections.filter(({ isOnRequest }) => !isOnRequest);

  return names.map((name) => {
    const section = sections.find((section) => section.name === name);
    if (section) return section;
    throw new Error(`no section ${name}; there are: ${sections.map(({ name }) => name).join(', ')}`);
  });
}

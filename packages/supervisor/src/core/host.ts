/** The interfaces through which the supervisor reaches the world. `musterd` implements them for a machine, and the simulator on virtual time. */
import type { AnswerSource, InstanceHealth, Rollout } from '@muster/contract';
import type { CommandLine, ConfigSpec, ServiceKind, ServiceSpec, Signal } from './service-spec.ts';

/** Prints a line for the user. */
export type Say = (text: string) => void;

/** No promise of these interfaces rejects, unless its comment says so. A call to the registry may never settle. */
export interface Host {
  readonly processes: Processes;
  readonly ports: Ports;
  readonly registry: SupervisorRegistry;
  readonly configs: LocalConfigs;
  readonly say: Say;
  /** Returns a random id for an instance of the service. */
  createId(spec: ServiceSpec): string;
}

/** What one instance adds to its `ServiceSpec`. */
export type Launch = {
  /** The instance's id in the registry. */
  readonly id: string;
  /** The name before each line of the program's output. */
  readonly label: string;
  /** The port on which the program is to listen. */
  readonly port: number;
  /** The values that the program starts with. Each has a text. */
  readonly values: ConfigValues;
};

export interface Processes {
  /** Writes the instance's files, and starts its program in a process group of its own. If either fails, the `ExitStatus` has an `error`. */
  start(spec: ServiceSpec, launch: Launch): Started;
}

export type Started = {
  readonly program: Program;
  readonly probe: InstanceProbe;
  /** An instance without files may have no folder. */
  readonly folder?: ConfigFolder | undefined;
  /** A host without it has no evidence of the program's answers. */
  readonly observer?: UsageObserver;
};

/** How a program has ended. */
export type ExitStatus =
  | { readonly status: number; readonly signal?: never; readonly error?: string }
  | { readonly status?: never; readonly signal: Signal; readonly error?: never };

export function describeEnding({ status, signal, error }: ExitStatus): string {
  return error ?? `the program ended with ${signal ?? `exit status ${status}`}`;
}

/** A `defunct` group has only processes that have exited, and whose ids still exist. */
export type GroupState = 'running' | 'defunct' | 'gone';

/** A program, and the processes that it has started. */
export interface Program {
  readonly pid: number | undefined;
  /** Resolves when the program itself has exited. Other processes of its group may still run. */
  readonly exited: Promise<ExitStatus>;
  /** Signals only the program, as `kill` does. */
  signal(signal: Signal): void;
  /** Signals the whole group, as a terminal does. */
  signalGroup(signal: Signal): void;
  inspectGroup(): Promise<GroupState>;
  /** Returns the last lines of the program's output. */
  readTail(): string;
}

/** The URL at which callers reach a program, or what keeps that from being known. */
export type Location =
  | { readonly url: string }
  | { readonly obstacle: 'registry' | 'program' | 'foreignPort'; readonly reason: string };

export type CheckResult = {
  readonly health: InstanceHealth;
  /** Why the health is not `passing`. */
  readonly reason?: string | undefined;
  /** The last line that a failed command has printed. It may hold a secret, so it is not sent to the registry. */
  readonly output?: string;
  /** Whether the answer to a request was a status from 500 up, or its equivalent in gRPC. */
  readonly isServerError?: boolean;
  /** The program's new URL, if the address of its host has changed. */
  readonly url?: string;
};

/** Examines one running program. */
export interface InstanceProbe {
  /** Looks whether the program listens or, if it registers itself, whether that registration serves. */
  locate(): Promise<Location>;
  /** Sends a request. The result is `passing` for any answer but 503 and its equivalents in gRPC. */
  requestAnswer(): Promise<CheckResult>;
  /** Runs the service's check once. */
  check(): Promise<CheckResult>;
  /** Ends the request or the command that is in flight. */
  close(): void;
}

/** Finds out what others ask of one running program. */
export interface UsageObserver {
  /** Reads the program's Prometheus metrics, within a bounded time. */
  scrape(): Promise<Scrape>;
  /** Lists the open and the lately closed connections at the program's port, as far as the system tells. */
  listSockets(): Promise<readonly SocketUse[]>;
}

export type Scrape = {
  /** They are absent if the scrape has failed, or if no metric counts the answers by status so far. */
  readonly counters: ProcessCounters | undefined;
  /** Whether the program has answered, and with something else than metrics. */
  readonly lacksMetrics: boolean;
};

/** What one process of a program has counted since its start. */
export type ProcessCounters = {
  /** When the process has started and when it has begun to count, as far as it tells. That sets it apart from other processes. */
  readonly origin: readonly string[];
  /** Its answers, without those of `probes`. */
  readonly served: ServedCalls;
  /** Its answers at paths of health checks and of metrics. */
  readonly probes: number;
  /** The scrapes that it has answered, or 0 if it does not count them apart. */
  readonly scrapes: number;
};

/** Answers by their operation, such as `GET /items/{id}`. That is only `GET` if the counter has no paths. */
export type ServedCalls = ReadonlyMap<string, AnswerCounts>;

export type AnswerCounts = {
  /** The number of answers with each status. */
  readonly statuses: CountsByLabel;
  /** For some numbers of milliseconds, how many answers took at most that long. */
  readonly buckets: CountsByLabel;
};

export type CountsByLabel = Readonly<Record<string, number>>;

export type SocketUse = {
  /** The client's port, which tells the connections apart. */
  readonly clientPort: number;
  /** About how many requests the connection has carried. It is 1 if the system does not tell. */
  readonly requests: number;
  /** The time since its last request, or since its end. It is absent if the system does not tell. */
  readonly quietMs?: number;
  /** Whether it has ended, or the program has answered its last request. It is absent if the system does not tell. */
  readonly isAnswered?: boolean;
};

export type PortUsage = {
  /** Whether the system tells of its sockets, as only Linux does. */
  readonly isKnown: boolean;
  readonly isListening: boolean;
  readonly connections: readonly PortConnection[];
};

/** A connection at a program's port, as the kernel sees it. */
export type PortConnection = {
  /** Whether the program has spoken last, and the client has received all of that. */
  readonly isAnswered: boolean;
  /** The time since the program last sent anything. It is absent if the system tells no more than that the connection exists. */
  readonly quietMs?: number;
  /** Whether the client has closed its side. It may have gone, or may still read. */
  readonly isHalfClosed?: boolean;
};

export interface Ports {
  /** Finds a free port, which no other instance gets until `release`. */
  reserve(): Promise<number>;
  release(port: number): void;
  isTaken(port: number): Promise<boolean>;
  inspect(port: number): Promise<PortUsage>;
}

/** What the registry is to say of an instance. */
export type ListingState = {
  readonly status: 'starting' | 'up' | 'down';
  /** An instance has no URL until its program listens, and a worker or a job never has one. */
  readonly url: string | undefined;
  readonly health: InstanceHealth;
  /** Why the instance has that status or that health. */
  readonly reason: string | undefined;
};

export type DrainPolicy = {
  /** Callers get this long to acknowledge the drain. With 0, they are not asked. */
  readonly timeoutMs: number;
  /** The least time that the drain takes. By default the SDK decides. */
  readonly lingerMs: number | undefined;
  /** New calls are to wait, or to fail. Callers would otherwise call a draining instance while it is the only one. */
  readonly refusesCalls: boolean;
};

/** One instance's entry in the registry. */
export interface InstanceListing {
  /** Resolves when the registry has the state. Rejects with advice for the user if the registry refuses. */
  update(state: ListingState): Promise<void>;
  /** Marks the instance as `draining`, and resolves when its callers have turned to others. */
  drain(how: DrainPolicy): Promise<void>;
  /** Tells the proxies of other processes that the draining instance is about to be stopped under its clients. */
  announceCut(): Promise<void>;
  /** Deregisters the instance for good. */
  close(): Promise<void>;
  /** Reports the answers of a registered instance until it leaves. Returns `undefined` if the instance reports nothing. */
  reportAnswers?(source: AnswerSource): AnswerReporter | undefined;
}

export interface AnswerReporter {
  /** Takes the source's rows, and sends them. */
  flush(): void;
}

/** One service calls another. Both are given by their names. */
export type ServiceEdge = { readonly from?: string | undefined; readonly to: string };

export type RolloutProgress = Pick<Rollout, 'version' | 'state' | 'share' | 'reason' | 'changedAt'>;

/** Each service may have a registry and a login of its own, so most methods take the service. */
export interface SupervisorRegistry {
  /** Logs in, and opens the ports through which the service calls others. It must precede any other use of `spec`. Rejects with advice for the user, and the service's listings then do nothing. */
  prepare(spec: ServiceSpec): Promise<void>;
  /** Tells whether any member accepts a connection now. */
  isReachable(spec: ServiceSpec): Promise<boolean>;
  /** Tells within a few seconds whether the registry could list a new instance now. It cannot while it is away, has no leader, or is full. */
  takesInstances(spec: ServiceSpec): Promise<boolean>;
  createListing(spec: ServiceSpec, id: string): InstanceListing;
  /** Lists who calls whom, including calls that the file does not declare. */
  listCalls(): Promise<readonly ServiceEdge[]>;
  /** Ends the idle and the endless connections from the supervisor's own proxy to a service, which works without a registry too. */
  disconnect(spec: ServiceSpec): void;
  /** Tells whether a call through the supervisor's own proxy still waits for a draining instance. The kernel cannot tell that during a pause. */
  isAwaited(spec: ServiceSpec, id: string): boolean;
  /** Makes that proxy pass the end of the instance on as an error, to the calls that still wait for it. */
  expectCut(spec: ServiceSpec, id: string): void;
  /** Reads the service's latest rollout, if it has had any. Rejects if the registry does not answer. */
  readRollout(spec: ServiceSpec): Promise<RolloutProgress | undefined>;
  /** Ends the running rollout of the spec's version, if the service's login may. */
  rollBack(spec: ServiceSpec, reason: string): Promise<void>;
  /** Follows an entry of `configs` through outages, until the subscription is closed. */
  followConfig(spec: ServiceSpec, entry: ConfigSpec, following: FollowOptions): ConfigSubscription;
  /** Asks for the right to interrupt an instance of the service, which one host has at a time. */
  requestChangeLock(spec: ServiceSpec): ChangeLock;
}

export type ReaderName = {
  /** The reader's id, which all of its entries share. */
  readonly id: string;
  /** The instance by which the servers evaluate a trial. */
  readonly instanceId: string;
};

/** The registry says what it wants now, and says it again after each new connection. */
export type FollowOptions = {
  /** Without a reader, only promoted values come. */
  readonly reader: ReaderName | undefined;
  /** The cached value. If the registry has lost it, as after a restore, it comes as the value to take. */
  readonly saved: EntryValue | undefined;
  /** The value is to be checked. */
  onOffer(value: EntryValue): void;
  /** The value is to be used, and any offer is withdrawn. */
  onTake(value: EntryValue): void;
  /** The registry no longer watches the value on trial. The promoted value follows, also if the registry is away. */
  onLapse(): void;
  /** The values so far are deleted, refused or those of another cluster. A program may go on with one, but none may start with it. */
  onWithdrawal(): void;
  /** The registry refuses the subscription, which is tried again, or has only an older value. */
  onRefusal(reason: string): void;
};

export type ConfigAnswer = {
  readonly state: 'checking' | 'accepted' | 'taking' | 'taken' | 'refused' | 'failed';
  /** Why the value is refused, or has failed. It quotes no value and no field of a secret. */
  readonly reason?: string;
  /** Whether the instance is busy, and does not count its answers. */
  readonly isUncounted?: boolean;
};

export interface ConfigSubscription {
  /** Answers for a value that `onOffer` or `onTake` has got. */
  answer(value: EntryValue, answer: ConfigAnswer): void;
  /** Names the instance that has the reader's value from now on. */
  nameInstance(id: string): void;
  /** Leaves in order, so that no rollout waits for the reader. */
  close(): void;
}

/** A change that has interrupted an instance, and has failed. */
export type FailedAttempt = {
  /** The version of the service. Other code may work with the same values. */
  readonly code: string | undefined;
  /** The `versions` of each value that was new. */
  readonly suspects: readonly string[];
};

/** Lets one host of a service at a time interrupt its program. The lock is also lost some seconds after its process has died or has come to a halt. */
export interface ChangeLock {
  /** Resolves when the lock is granted, with the `failedAttempt` of its recent holders. Rejects if the login may not ask for it. */
  readonly granted: Promise<readonly FailedAttempt[]>;
  /** Releases the lock, or stops waiting for it. */
  end(failedAttempt: FailedAttempt | undefined): Promise<void>;
}

/** The merged value of one entry of `configs`. It is plain data, and the host may add members of its own. */
export type EntryValue = {
  /** The value as JSON. It is absent if no layer exists. */
  readonly text: string | undefined;
  /** Names the layers and their versions, alike on all hosts, such as `shared v2 + orders@prod v7`. */
  readonly versions: string;
  /** Whether the value may still be rolled back. */
  readonly isTrial: boolean;
  /** Whether the output of a command that has seen the value must not be shown. */
  readonly isSecret: boolean;
  /** Whether its change wants to know if the instance's answers are counted. */
  readonly needsEvidence?: boolean | undefined;
};

/** One value for each entry of a spec's `configs`, in their order. */
export type ConfigValues = readonly EntryValue[];

/** What the cache has for one entry of `configs`. */
export type SavedEntry = EntryValue & {
  /** The last start after which the program has served. */
  readonly lastStart?: {
    readonly kind: ServiceKind;
    /** The time until the program was ready. */
    readonly tookMs: number;
    /** The value of that start, if a reload has brought another since. */
    readonly value?: EntryValue;
  };
};

/** The private folder with one instance's files. */
export interface ConfigFolder {
  /** Replaces each file whose content differs, atomically. Returns a fault if one cannot be written. */
  write(values: ConfigValues): Fault | undefined;
  /** Lists the targets that have been read since they were written. It lists none where the system does not tell. */
  listRead(): readonly string[];
  /** Runs a `reload` command, with the instance's variables. */
  run(command: CommandLine): RunningCommand;
  remove(): void;
}

/** A short command that runs beside a program. */
export interface RunningCommand {
  /** Resolves with `undefined` at a success. Nothing of the command is left by then. */
  readonly fault: Promise<Fault | undefined>;
  /** Kills the command, and removes its files, before it returns. */
  cancel(): void;
}

export type Fault = {
  /** A clause that quotes no value, such as `its check ended with exit status 1`. */
  readonly reason: string;
  /** The command's last lines. They are shown nowhere if a value is a secret. */
  readonly output?: string | undefined;
};

/** The configurations on this machine. */
export interface LocalConfigs {
  /**
   * Turns the values into files and variables in a folder of their own, and runs the `check` of each entry that has one.
   * A value without a text is left out.
   */
  check(spec: ServiceSpec, values: ConfigValues): RunningCommand;
  /** Returns what `save` has last got for the same service, registry, namespace, lane and source, also in an earlier process. */
  readSaved(spec: ServiceSpec, entry: ConfigSpec): SavedEntry | undefined;
  /** Keeps a promoted value that works. A value without a text ends what was kept. It never throws. */
  save(spec: ServiceSpec, entry: ConfigSpec, value: SavedEntry): void;
}

/** Every duration that the supervisor decides by, in milliseconds. */

export const DEADLINES = {
  /** Ports and process groups send no events, so they are inspected this often while something waits for them. */
  pollMs: 100,
  /** A rollout's state is read this often, and a program that answers with 503 is asked again this often. */
  slowPollMs: 500,
  /** A registration that the registry has refused is tried again this often, and so is a check that keeps a program from starting. */
  refusedMs: 5_000,

  start: {
    /** A program's start waits this long for the registry to list the new instances as `starting`. */
    announceMs: 2_000,
    /** A request that asks whether a program is ready waits this long for its answer. After `secondPathMs`, another path is asked too. */
    answerMs: 30_000,
    secondPathMs: 3_000,
    /** A program that speaks no HTTP is ready once its port has been open this long. PostgreSQL refuses clients for a moment after it has opened its port. */
    openPortMs: 500,
    /** A program without a port and without a check is ready once it has lasted this long. */
    uptimeMs: 5_000,
    /** Until a program's check first passes, it is repeated this often by default. */
    checkEveryMs: 1_000,
    /** A program that is not ready after this long is unhealthy by default. */
    limitMs: 60_000,
    /** A program whose last start was slow gets this many times as long as that. */
    slowFactor: 3,
    /** Until a start of the service has been seen to end, a start may take this long before its values are blamed. */
    unknownMs: 300_000,
    /** After this long the user is told what an instance waits for. */
    noticeMs: { foreignPort: 0, registry: 3_000, program: 10_000 },
  },

  crash: {
    /** The delay before a program is started again. It doubles with each crash. */
    firstDelayMs: 250,
    longestDelayMs: 30_000,
    /** A program that has run this long begins with the first delay again, as under Docker. */
    resetMs: 10_000,
    /** The registry gets this long to record a crash before the instance is deregistered. */
    recordMs: 250,
  },

  restart: {
    /** A new instance has at least this long to become ready by default. A job has no limit by default. */
    timeoutMs: 60_000,
    /** A new instance must stay ready this long before it replaces an old one. */
    minReadyMs: 1_000,
    /** The old instances get this long to show that they answer without an error. */
    baselineMs: 4_000,
    /** A new instance may answer with a server error this long where an old one does not. A 503 may last until the timeout. */
    errorMs: 5_000,
    /** A canary is given up if its rollout cannot be read for this long. */
    unreadRolloutMs: 120_000,
  },

  config: {
    /** A program with cached values waits this long for a registry that refuses connections. Without any, the user is then told what it waits for. */
    firstValueMs: 2_000,
    /** It waits this long for a registry that accepts connections, and so may be only busy or electing. */
    busyRegistryMs: 15_000,
    /** The entries of `configs` that hear of changes within this time are changed together. */
    gatherMs: 200,
    /** A `check` or a `reload` command may run this long. A program gets as long to read its new files, unless its service has a start period. */
    commandMs: 30_000,
    /** The way back from a trial waits this long for the registry to answer, and asks this often whether that takes instances. */
    registryMs: 3_000,
    /** A change waits for a starting program to become ready until it has run this long, or longer if its last start was slow. */
    startingMs: 10_000,
  },

  evidence: {
    /** A program's counters are read this often during a trial, and otherwise as often as Prometheus usually reads them. */
    trialScrapeMs: 500,
    pastScrapeMs: 15_000,
    /** A scrape may take this long. The first one of a JVM takes seconds on a busy machine. */
    scrapeMs: 5_000,
    /** A lone instance is compared with the scrapes of this long before its trial. */
    pastMs: 30_000,
    /** The sockets of a program without counters are looked at this often while an offer waits, and this often afterwards. */
    offerLookMs: 200,
    trialLookMs: 1_000,
    /** Three requests within this time make a program busy. One call a second does that, and a health check every two seconds does not. */
    businessMs: 3_500,
    /** An offer waits for further requests until the last one is this old, and for at most `offerMs`. */
    quietMs: 1_200,
    offerMs: 3_000,
    /** A program may count a request, and close its connection, this long after its answer. */
    afterAnswerMs: 100,
  },

  /** The limits of a stop that depend on what has caused it. `StopLimits` explains the columns. */
  stopBy: {
    /** Ctrl-C, under `up` or `run`. */
    interrupt: { drainMs: 2_500, unansweredMs: 30_000, silentMs: 0, graceMs: 10_000 },
    /** `musterd restart` or `musterd stop`. */
    command: { drainMs: 5_000, unansweredMs: 30_000, silentMs: 30_000, graceMs: 10_000 },
    /** Another signal to `up`. */
    signal: { drainMs: 5_000, unansweredMs: 30_000, silentMs: 7_500, graceMs: 10_000 },
    /** Another signal to `run`. Its sender, such as systemd or Docker, has a grace period of its own. */
    forwardedSignal: {
      drainMs: 5_000,
      unansweredMs: 30_000,
      silentMs: 7_500,
      graceMs: Number.POSITIVE_INFINITY,
    },
  } satisfies Record<string, StopLimits>,

  stop: {
    /** The registry gets this long to say who calls whom, which decides the order of an application's stop. */
    listCallsMs: 200,
    /** The registry gets this long for any other step. The SDK gives up after 3 s, and must have time to say so. */
    registryMs: 3_500,
    /** The first process of a container waits only this long for connections, because Docker would kill the program after 10 s without any signal. */
    containerFinishMs: 7_500,
    /** The signal waits this long for the first look at the program's connections. */
    inspectMs: 7_500,
    /** Other proxies get this long to learn that connections are about to be cut. */
    cutNoticeMs: 1_000,
    /** A connection is silent if the program has spoken last, and this long ago. */
    idleMs: 3_000,
    /** A program that outlives the SIGHUP of a closed terminal this long gets SIGTERM too. */
    hangUpMs: 2_000,
    /** The processes that a program leaves behind get this long to act on a signal that they may have had already. */
    leftoversMs: 500,
    /** Their grace period without `stop_grace_period`, if the program has ended by itself or its own is unlimited. Kubernetes gives a container as long. */
    leftoversGraceMs: 30_000,
    /** After this long the user is told what a stop waits for. */
    noticeMs: 2_000,
    /** A second Ctrl-C, or any second stop signal to `up`, cuts every grace period to this, and the wait for the registry to `hurriedRegistryMs`. */
    hurriedGraceMs: 2_000,
    hurriedRegistryMs: 300,
    /** If the supervisor itself is killed, a watchdog process sends its programs SIGTERM, and SIGKILL this much later. */
    watchdogGraceMs: 2_000,
    /** A process that outlasts SIGKILL this long is stuck in the kernel, and is given up. */
    killMs: 5_000,
  },
} as const;

type StopLimits = {
  /** Callers get this long to acknowledge the drain. */
  readonly drainMs: number;
  /** The signal waits for a connection on which something is owed until this long after the drain began, unless the service sets `finish`. */
  readonly unansweredMs: number;
  /**
   * In HTTP, an idle connection looks like a pause within a response. The signal waits for it until this long after the drain began,
   * unless the service sets `finish`.
   */
  readonly silentMs: number;
  /** The grace period after the program's signal, unless the service sets `stop_grace_period`. A program that may be a database gets it twice. */
  readonly graceMs: number;
};

/**
 * Declares how much clients may hold and run in a server. `npm run generate` copies the capacities into
 * docs/reference/limits.md, and each row's name labels its metrics. Flags and small heaps can replace a `capacity`.
 */
import type { Limit } from './limiter.ts';
import type { PriorityClass } from './run-queue.ts';

type Row = Omit<Limit, 'name'> & { readonly counts: string };

function named<Table extends Record<string, Row>>(table: Table) {
  const rows = Object.entries(table).map(([name, row]) => [name, { ...row, name }]);
  return Object.fromEntries(rows) as {
    readonly [Name in keyof Table]: Table[Name] & { readonly name: string };
  };
}

export const LIMITS = /* @__PURE__ */ named({
  connections: { counts: 'TCP connections (`--max-connections`)', capacity: 20_000 },
  // They have their own limit, so that monitoring works when the client port is full.
  metricsConnections: { counts: 'connections to `--listen-metrics-urls`', capacity: 32 },
  peerHandshakes: {
    counts: "unfinished handshakes from peers' addresses, and as many from others",
    capacity: 64,
  },
  gatewayPeers: { counts: "connections to a stand-alone gateway's peer port", capacity: 1024 },
  webSockets: { counts: 'WebSockets (`--max-sockets`)', capacity: 10_000 },
  streams: {
    counts:
      "streams and long polls under `/v1`, with Consul's blocking queries; as many streams, and waits for locks, under `/v3` (`--max-streams`)",
    capacity: 10_000,
  },
  grpcCalls: { counts: 'open gRPC calls', capacity: 200_000 },
  dnsQueries: { counts: 'DNS queries that wait for a service to be read or encoded', capacity: 2000 },
  decompressions: {
    counts: 'compressed gRPC messages that are over 4 KiB or expand more than eightfold',
    capacity: 10_000,
    concurrency: 1,
  },
  // Each that advances holds its partial result in memory.
  longTasks: { counts: 'requests that need several time slices', capacity: 500, concurrency: 16 },

  reads: { counts: 'reads that wait for a read index or a time slice', capacity: 20_000 },
  writes: { counts: 'writes that wait to be applied', capacity: 10_000 },
  writeBytes: {
    counts: 'their bytes, of which heavy writes that wait to be proposed may take three quarters',
    capacity: 256 * 1024 * 1024,
  },
  // Only the first succeeds among changes of permissions that are proposed together.
  writeRetries: { counts: 'writes that changes of permissions have overtaken three times', concurrency: 1 },
  membershipChanges: { counts: 'changes of the membership', concurrency: 1 },
  // Each keeps a view of the engine open.
  hashes: { counts: 'hashes of the store', concurrency: 2 },
  // Each needs room for a copy of the data.
  backups: { counts: 'backups that are made or downloaded', capacity: 2 },
  lockCleanups: { counts: 'deletions of the keys of abandoned locks and campaigns', concurrency: 256 },

  watches: { counts: 'watches', capacity: 200_000 },
  subscribers: {
    counts: 'subscriptions to services under `/v1`, which share their watches',
    capacity: 200_000,
  },
  // Renewals and new connections pass those that wait. A client that is refused is told how long they wait.
  subscriptions: {
    counts: 'subscriptions on `/v1` sockets that have yet to begin',
    capacity: 20_000,
    concurrency: 256,
    holdMs: 1000,
  },
  catchUpReads: { counts: 'long reads of history for watches that lag', concurrency: 4 },
  // Only one page of a snapshot is then in memory for each send buffer.
  snapshotPages: {
    counts: 'pages of snapshots that are read for one `/v1` socket or stream',
    concurrency: 1,
  },
  observerWaits: {
    counts: "requests that wait for a service's observers, by service and by user",
    capacity: 1000,
  },
  // Made-up names must leave room in the cache that all adapters share.
  xdsTargets: {
    counts: 'distinct targets and tokens that xDS clients follow, by the address that asked first',
    capacity: 10_000,
  },
  lostObservers: { counts: 'disconnected callers that are remembered for 8 s, by service', capacity: 20_000 },

  // Each check has at most one probe that runs or waits.
  healthProbes: { counts: 'probes of health checks, by service', concurrency: 512, clientConcurrency: 384 },

  // The leader does not know the clients' addresses, so they are queued where they arrive.
  forwardedCalls: {
    counts: "renewals and requests for a lease's time that a member sends to the leader",
    capacity: 20_000,
    concurrency: 512,
    holdMs: 250,
  },
  renewalChecks: {
    counts: 'renewals whose permission the leader has yet to check, by user',
    capacity: 20_000,
  },
  streamRenewals: {
    counts: 'renewals on keepalive streams, besides the first of each stream, which has at most 128',
    concurrency: 512,
  },
  // A few whole batches would fill `reads`. A flood's permits end late and together, so two addresses cannot take all.
  renewalBatches: {
    counts: 'batches of up to 50 renewals, of requests under `/v1` that have more than 4',
    concurrency: 100,
    clientConcurrency: 48,
  },
  // A list grows by megabytes in one time slice, and that of an evicted client is freed only at its next one.
  leaseLists: { counts: 'lists of more than 1,024 leases', concurrency: 4 },

  // Each of these two has a thread. What runs has been sent there, so that the thread does not wait for the next task.
  configTasks: {
    counts: 'texts of configurations that are parsed or compared for clients',
    capacity: 20_000,
    concurrency: 8,
    clientConcurrency: 2,
  },
  // The reads and subscriptions that wait for them bound their number.
  configMerges: {
    counts: 'merges of layers for readers, by configuration',
    concurrency: 32,
    clientConcurrency: 2,
  },

  // The checks share their threads with the log's writes.
  tokenChecks: { counts: 'calls that wait for the first check of a JWT', capacity: 16_384, concurrency: 1 },
  // Each is a change of permissions, after which every member checks all of its watches.
  logouts: { counts: 'logouts that wait for their turn', capacity: 256, concurrency: 1 },
  // A check takes about 60 ms of a core.
  passwordChecks: { counts: 'distinct passwords that wait to be checked', capacity: 768 },
  knownUserChecks: {
    counts: 'further ones, of users who have logged in from that address before',
    capacity: 64,
  },

  // A stand-alone gateway is one client to the cluster, so it has to be fair to its own clients itself.
  upstreamWatches: { counts: 'watches', capacity: 150_000 },
  upstreamTokens: { counts: 'distinct tokens of watches', capacity: 10_000 },
  upstreamNewStreams: {
    counts: 'streams of watches whose token has not been accepted yet',
    clientConcurrency: 64,
  },
  // Tokens can be invented while authentication is off, so an address has a limit as well as a token.
  upstreamRanges: {
    counts: 'ranges of several keys, and lists of leases or of their keys',
    clientConcurrency: 16,
  },
  upstreamTokenRanges: { counts: 'the same, by address and token', clientConcurrency: 8 },
  // Any read may return megabytes, and its size is unknown until it has arrived.
  upstreamReads: { counts: 'reads of one kind at one member', concurrency: 48, clientConcurrency: 32 },
  upstreamLargeReads: {
    counts: 'reads of keys whose last value had 128 KiB or more, instead',
    concurrency: 8,
  },
  upstreamHeavyWrites: { counts: 'heavy writes at one member', concurrency: 48, clientConcurrency: 16 },
  upstreamCalls: {
    counts: 'other calls of one kind at one member',
    concurrency: 1024,
    clientConcurrency: 256,
  },
  upstreamRenewals: { counts: 'renewals', clientConcurrency: 256 },
  // They share streams, whose responses keep their order, so more would delay other addresses. Fewer would starve a
  // fleet behind one address when round trips are slow.
  upstreamTokenRenewals: { counts: 'the same, by address and token', clientConcurrency: 128 },
  // A member checks this many passwords in about a second.
  upstreamLogins: {
    counts: 'logins of users who have not logged in from that address before',
    clientConcurrency: 16,
  },
  upstreamUserLogins: { counts: 'the same, by address and name', clientConcurrency: 1 },
});

/** Each class has its own time slice in every iteration of the event loop, so none can starve another. */
export const PRIORITY_CLASSES = {
  /** Accepts, reads and closes the connections of clients. */
  input: { sliceMs: 3, chargesCpu: true },
  /** Decrypts the input of clients, and runs their handshakes. */
  tls: { sliceMs: 3, chargesCpu: true },
  /** Runs the TLS handshakes of peers. */
  peer: { sliceMs: 3, chargesCpu: true },
  /** Reads the connections to `--listen-metrics-urls`. */
  monitoring: { sliceMs: 3, chargesCpu: true },
  /** Starts HTTP requests, answers health checks, and ends gRPC calls at their deadlines. */
  request: { sliceMs: 3, chargesCpu: true },
  /** Goes on with requests that waited together, such as the reads behind one read index. */
  resume: { sliceMs: 3 },
  /** Starts renewals of leases and checks their permissions, so that they never wait behind other requests. */
  renewal: { sliceMs: 3 },
  /** Ends the tasks of clients that have gone. */
  aborted: { sliceMs: 3 },
  /** Parses large bodies, which cannot be cut into steps. */
  parse: { sliceMs: 0, pauses: true },
  /** Delivers new events. The watchers that it does not reach catch up from history. */
  publish: { sliceMs: 25, chargesCpu: true },
  /** Encodes events and snapshots under `/v1`, and xDS resources. */
  feed: { sliceMs: 3 },
  /** Reads the watch streams of a remote cluster. */
  upstream: { sliceMs: 10 },
} satisfies Record<string, PriorityClass>;

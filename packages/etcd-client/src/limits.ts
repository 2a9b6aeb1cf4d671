import { LIMITS } from '@muster/admission';

/** The limits and timeouts of the remote client. */
export const CLIENT_LIMITS = {
  /** How long a call without a nearer deadline waits for a connection. */
  dialTimeoutMs: 5_000,
  /** How long a call without `waitForReady` does. One lookup of an adapter can make four calls, and must fail within a second. */
  failFastMs: 100,
  /** The ping interval while calls are open. Servers refuse more than one ping in 5 s. */
  keepaliveTimeMs: 10_000,
  keepaliveTimeoutMs: 6_000,
  /** While one of several endpoints has failed or is foreign, it is checked this often. */
  checkAgainMs: 1_000,
  checkTimeoutMs: 2_000,
  /** One of several endpoints is checked if calls wait there and none has been answered for this long. */
  silenceMs: 1_000,
  /** If calls that need the leader wait at an endpoint and none has succeeded for this long, it is compared with the others. */
  stallMs: 250,
  /** It is left if it has not answered this long after another one. */
  stallGraceMs: 300,
  /** After that no endpoint is left in this way for so long, because a flood would follow to each member in turn. */
  stallPauseMs: 10_000,
  /** If etcd is silent about a simple token for this long, and again after it has caught up, the token is from before a restore. */
  tokenSilenceMs: 300,
  /** This many tokens, of at most this length, are remembered for each connection as having been verified by etcd. */
  verifiedTokensMax: 4_096,
  verifiedTokenCharsMax: 2_048,
  /**
   * A write goes on for this long after its client has gone, which outlasts an election, because its outcome decides what
   * has to be cleaned up. It is canceled then, because the ranges in a transaction can keep a member busy for minutes.
   */
  writeGraceMs: 3_000,
  /** The most abandoned calls that are canceled per `silenceMs`. A member closes a connection at 1,000 resets a second. */
  cancelsMax: 500,
  /** If no majority of the endpoints names one store, the first call waits this long for the others to answer. */
  firstChoiceMs: 500,
  /** etcd's own client retries as often, and pauses as long. */
  triesMax: 100,
  retryPauseMs: 25,
  /** A new token might not have reached the next member yet, so the client logs in several times. */
  authTriesMax: 5,
  /** After a refused login the client waits this long, or else every call would cost the servers a password check. */
  loginPauseMs: 1_000,
  /** All watches together. A member grants one address more, so a gateway's own reserve for other callers stays usable. */
  watches: LIMITS.upstreamWatches.capacity,
  /** These limit the watches on one stream, and the create requests on it that await a response. */
  watchesPerStream: 512,
  watchCreatesInFlight: 64,
  /** At most this many equal watches share one at the server, because they all get an event without a pause. */
  watchesPerBroadcast: 10_000,
  /** A watch with a longer range gets its own stream. Servers accept messages of 512 KiB whatever their request limit. */
  sharedWatchRangeBytes: 256 * 1024,
  /** If a member cancels overlapping ranges, each address gets this many back within this time. */
  crowdedRangesMs: 1_000,
  crowdedRangesSpared: 500,
  /** These limit the buffer for a full sink. Beyond them the watch leaves its stream and later resumes by revision. */
  heldResponses: 64,
  heldBytes: 1024 * 1024,
  /** The same buffers together. Beyond this, those of the address that holds most are dropped and later read again. */
  heldBytesTotal: 64 * 1024 * 1024,
  watchReopenFirstMs: 50,
  watchReopenMaxMs: 2_000,
  /** A watch with `requireLeader: 'lasting'` ends when no member has accepted it for this long. */
  watchLostMs: 5_000,
  /** Any other watch ends when the members have refused it for this long because they have no leader. */
  electionMs: 2_000,
  /** Servers drop progress requests while a watch lags, so the request is repeated at this interval. */
  progressRetryMs: 200,
  /** The next request may follow this soon after a response, because a client's events may be held back for it. */
  progressPauseMs: 10,
  /** An old server's progress is believed after this many consecutive responses without an event in between. */
  progressAnswers: 16,
  /** The pause between attempts to read the store's current revision. */
  catchUpPauseMs: 1_000,
  /** A keepalive stream is closed after this long without a request. */
  keepAliveIdleMs: 60_000,
  /** When this many keepalives await a response on each stream of a credential, the credential gets another stream. */
  keepAliveBacklog: 8,
  /** The most keepalive streams that one credential has to one endpoint. */
  keepAliveStreams: 16,
  /** The most keepalives that can await a response on one stream. */
  keepAlivesInFlight: 50_000,
  /** The most credentials that can have streams of watches at the same time, and the most streams of keepalives. */
  streamGroups: LIMITS.upstreamTokens.capacity,
} as const;

/** The limits that a program can lower to fit its memory. */
export type ClientCounts = Readonly<Record<'watches' | 'streamGroups', number>>;

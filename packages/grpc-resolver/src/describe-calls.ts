/**
 * Gives the calls of a scheme their lane, and lets a policy see their method. A config selector could do neither well: it would
 * replace the channel's timeouts and retry rules, and a call that has to wait reaches it in the context of another.
 */
import { Channel, type Metadata, type MetadataOptions } from '@grpc/grpc-js';
import type { Client, LowLevelView } from '@muster/sdk';

type Lanes = Pick<Client, 'getLane' | 'lowLevel'>;
type Listener = Parameters<ReturnType<Channel['createCall']>['start']>[1];
export type TrackedAttempt = ReturnType<LowLevelView['track']>;

/** All copies of a call's metadata share these options. */
export type CallMetadataOptions = MetadataOptions & {
  path?: string;
  /** The policy sets this. It changes the response's metadata. */
  rewrite?: (response: Metadata) => void;
  /** The policy keeps here the attempts that have not failed. They learn of the response, which a policy cannot see. */
  attempts?: Set<TrackedAttempt>;
};

const schemes = new Map<string, Lanes>();

export function describeCalls(scheme: string, muster: Lanes): void {
  if (schemes.size === 0) wrapCreateCall();
  schemes.set(scheme, muster);
}

/** Returns whether the call is in a lane, which is the one that its metadata names, or else `lane`. */
function writeLane(metadata: Metadata, muster: Lanes, lane: string): boolean {
  const headers = muster.lowLevel.getLaneHeaders((key) => metadata.get(key).join(), lane);
  for (const [name, value] of Object.entries(headers))
    if (value) metadata.set(name, value);
    else metadata.remove(name);

  return headers.traceparent !== undefined;
}

function observeResponse(listener: Listener, options: CallMetadataOptions): Listener {
  return {
    onReceiveMetadata(response) {
      for (const attempt of options.attempts ?? []) attempt.recordHeaders();
      options.rewrite?.(response);
      listener.onReceiveMetadata(response);
    },
    onReceiveMessage(message) {
      for (const attempt of options.attempts ?? []) attempt.recordMessage();
      listener.onReceiveMessage(message);
    },
    onReceiveStatus(status) {
      for (const attempt of options.attempts ?? []) attempt.end(status.code);
      options.attempts?.clear();
      listener.onReceiveStatus(status);
    },
  };
}

function wrapCreateCall(): void {
  const { createCall } = Channel.prototype;
  Channel.prototype.createCall = function (path, ...rest) {
    const call = createCall.call(this, path, ...rest);
    const muster = schemes.get(this.getTarget().split(':', 1)[0] as string);
    if (!muster) return call;
    const lane = muster.getLane() ?? '';
    const start = call.start.bind(call);
    call.start = (given, listener) => {
      const metadata = given.clone();
      const options: CallMetadataOptions = { ...given.getOptions(), path, attempts: new Set() };
      metadata.setOptions(options);
      const isInLane = writeLane(metadata, muster, lane);
      start(metadata, observeResponse(listener, options));

      // New Relic appends its headers within `start`. grpc-js sends its private copy of the metadata only after this tick.
      const copy = (call as { metadata?: Metadata | null }).metadata;
      if (isInLane && copy) writeLane(copy, muster, lane);
    };
    return call;
  };
}

/** Returns what `view.pick` takes. It always names a lane, if only the empty one, because a picker may run in any context. */
export function toRequest(metadata: Metadata) {
  const entries = Object.entries(metadata.toHttp2Headers()).map(([name, values]) => [name, String(values)]);
  const headers: Record<string, string> = Object.fromEntries(entries);
  const { path = '' } = metadata.getOptions() as CallMetadataOptions;
  return { path, headers: { ...headers, baggage: [headers.baggage ?? [], 'muster-lane='].flat().join() } };
}

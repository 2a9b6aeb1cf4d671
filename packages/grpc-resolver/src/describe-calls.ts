/**
 * Gives the calls of a scheme their lane, and lets a policy see their method. A config selector could do neither well: it would
 * replace the channel's timeouts and retry rules, and a call that has to wait reaches it in the context of another.
 */
import { Channel, type Metadata, type MetadataOptions } from '@grpc/grpc-js';

const NAMES_LANE = /(?:^|,)\s*muster-lane\s*=/;
const schemes = new Map<string, () => string | undefined>();

export function describeCalls(scheme: string, getLane: () => string | undefined): void {
  if (schemes.size === 0) wrapCreateCall();
  schemes.set(scheme, getLane);
}

function wrapCreateCall(): void {
  const { createCall } = Channel.prototype;
  Channel.prototype.createCall = function (path, ...rest) {
    const call = createCall.call(this, path, ...rest);
    const getLane = schemes.get(this.getTarget().split(':', 1)[0] as string);
    if (!getLane) return call;
    const [lane, start] = [getLane(), call.start.bind(call)];
    call.start = (given, listener) => {
      const metadata = given.clone();
      metadata.setOptions({ ...given.getOptions(), path } as MetadataOptions);
      if (lane) metadata.set('baggage', addLane(given.get('baggage').join(), lane));
      start(metadata, listener);
    };
    return call;
  };
}

const addLane = (baggage: string, lane: string) =>
  NAMES_LANE.test(baggage) ? baggage : `${baggage && `${baggage},`}muster-lane=${lane}`;

/** Returns what `view.pick` takes. It always names a lane, if only the empty one, because a picker may run in any context. */
export function toRequest(metadata: Metadata) {
  const entries = Object.entries(metadata.toHttp2Headers()).map(([name, values]) => [name, String(values)]);
  const headers: Record<string, string> = Object.fromEntries(entries);
  const { path = '' } = metadata.getOptions() as { path?: string };
  return { path, headers: { ...headers, baggage: addLane(headers.baggage ?? '', '') } };
}

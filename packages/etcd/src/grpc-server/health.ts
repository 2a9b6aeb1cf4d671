/** Implements gRPC's health service. It knows only the empty service name, which means the whole server. */
import { GrpcCode } from '@muster/contract';
import { GrpcStatus } from '../messages/status.ts';
import { encodeFramed } from '../protobuf/codec.ts';
import type { RpcRoute } from '../routes.ts';
import { METHODS } from '../rpc/methods.ts';
import type { CallStream, StreamSession } from '../streams/session.ts';

/** Returns the server's current health. If it throws, the check fails with that error. */
export type HealthSource = () => 'serving' | 'notServing';

export function healthRoutes(health: HealthSource): RpcRoute<Uint8Array, Buffer>[] {
  return [
    {
      type: 'unary',
      method: METHODS.healthCheck,
      async call({ service }: { readonly service: string }) {
        if (service !== '') throw new GrpcStatus(GrpcCode.NOT_FOUND, 'unknown service');
        return { status: health() };
      },
    },
    { type: 'stream', method: METHODS.healthWatch, open: (stream) => watchHealth(stream, health) },
  ];
}

/** Sends the current status once, then stays open until the server stops. */
function watchHealth(stream: CallStream<Buffer>, health: HealthSource): StreamSession<Uint8Array> {
  let isAsked = false;
  return {
    ready: true,
    message(bytes) {
      if (isAsked) return;
      isAsked = true;
      const { service } = METHODS.healthWatch.request.read(bytes);
      const status = service === '' ? health() : 'serviceUnknown';
      stream.send(encodeFramed(METHODS.healthWatch.response, { status }));
    },
    inputEnded() {},
    room() {},
    close() {},
  };
}

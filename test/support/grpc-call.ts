/** Any gRPC call with its first answer or its refusal, as a test compares them. */
import { create, type DescMethod, fromBinary, type Message, toBinary } from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';

/** Long enough for a busy machine. A call that blocks delays its test by this much. */
const PATIENCE_MS = 10_000;

type FirstAnswer = { readonly message: Message } | { readonly code: string; readonly text: string };

/** The first message that answers the call, whatever its kind; the stream is given up then. */
export function firstAnswer(
  client: grpc.Client,
  method: DescMethod,
  request: Readonly<Record<string, unknown>>,
  token?: string,
): Promise<FirstAnswer> {
  const metadata = new grpc.Metadata();
  if (token !== undefined) metadata.set('token', token);
  const call = client.makeBidiStreamRequest(
    `/${method.parent.typeName}/${method.name}`,
    (message: Message) => Buffer.from(toBinary(method.input, message)),
    (bytes) => fromBinary(method.output, bytes) as Message,
    metadata,
  );
  return new Promise((resolve) => {
    const timer = setTimeout(() => call.cancel(), PATIENCE_MS);
    call.once('data', (message: Message) => {
      resolve({ message });
      call.cancel();
    });
    // Cancelling causes an error event. The status event below reports real failures.
    call.on('error', () => {});
    call.once('status', ({ code, details }: grpc.StatusObject) => {
      clearTimeout(timer);
      resolve({ code: grpc.status[code] as string, text: details });
    });
    call.write(create(method.input, request));
    if (method.methodKind !== 'bidi_streaming') call.end();
  });
}

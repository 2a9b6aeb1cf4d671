/** A gRPC instance that answers as fast as its caller reads. Sends its port. */
import { createServer, type ServerHttp2Stream } from 'node:http2';
import { frameMessage, METHODS } from './grpc-methods.ts';

const responses = new Map(
  Object.entries(METHODS).map(([name, { messages, bytes }]) => [
    `/Bench/${name}`,
    { messages, message: frameMessage(bytes) },
  ]),
);

/** Each message waits for the one before it, because Node would otherwise merge small messages into one frame. */
function sendMessages(stream: ServerHttp2Stream, message: Buffer, count: number): void {
  if (count === 1) stream.end(message);
  else stream.write(message, (error) => error || sendMessages(stream, message, count - 1));
}

function respond(stream: ServerHttp2Stream, path = ''): void {
  const response = responses.get(path);
  if (!response) throw new Error(`there is no method ${path}`);
  if (stream.closed || stream.destroyed) return;

  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  sendMessages(stream, response.message, response.messages);
}

const server = createServer({ maxSessionMemory: 1000 });
server.on('stream', (stream: ServerHttp2Stream, headers) => {
  // The end of a round resets the calls in flight.
  stream.on('error', () => {});
  stream.on('end', () => respond(stream, headers[':path'])).resume();
});
server.listen(0, '127.0.0.1', () => process.send?.(Object(server.address()).port));

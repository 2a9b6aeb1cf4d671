// Serves grpc-js, or the Express of the working folder. test/interop/proxy/differential/servers.ts says what a server does and prints.
import { createHash } from 'node:crypto';
import { createRequire } from 'node:module';
import * as grpc from '@grpc/grpc-js';
import { WebSocketServer } from 'ws';

const report = (event, value) => console.log(JSON.stringify([event, value]));

function begin({ method, url, headers, rawHeaders }) {
  const plan = JSON.parse(headers['x-plan']);
  report(`${plan.id} head`, { method, target: url, headers: rawHeaders });
  return plan;
}

async function readBody({ id }, stream) {
  const hash = createHash('sha256');
  await new Promise((resolve) => stream.on('data', (part) => hash.update(part)).on('end', resolve));
  report(`${id} body`, { hash: hash.digest('hex'), trailers: stream.rawTrailers });
}

async function serveHttp(request, response) {
  const plan = begin(request);
  response.on('close', () => response.writableEnded || report(`${plan.id} cancel`, true));
  if (request.headers.expect && plan.mode !== 'early') response.writeContinue();
  const reading = readBody(plan, request);
  if (plan.mode !== 'early') await reading;
  if (plan.mode === 'silent') return;
  if (plan.hints) response.writeEarlyHints({ link: '</a.css>; rel=preload' });
  for (const [name, value] of plan.headers) response.append(name, value);
  if (plan.hasLength) response.set('Content-Length', plan.size);
  response.sendDate = plan.hints;
  response.writeHead(plan.status, plan.reason).flushHeaders();
  response.addTrailers(plan.trailers);
  if (plan.mode === 'break') response.write('x'.repeat(plan.size), () => response.destroy());
  else if (plan.mode !== 'stream') response.end('x'.repeat(plan.size));
}

function toMetadata(fields) {
  const metadata = new grpc.Metadata();
  for (const [name, value] of fields) metadata.add(name, value);
  return metadata;
}

async function serveGrpc(call) {
  const headers = { ...call.metadata.toHttp2Headers(), host: call.getHost() };
  const plan = begin({
    url: call.getPath(),
    headers,
    rawHeaders: Object.entries(headers).flat().map(String),
  });
  call.on('cancelled', () => report(`${plan.id} cancel`, true));
  if (plan.mode !== 'early') await readBody(plan, call);
  if (plan.mode === 'silent' || plan.mode === 'late') return;
  if (plan.size > 0) {
    call.sendMetadata(toMetadata(plan.headers));
    call.write(Buffer.alloc(plan.size, 'x'));
  }
  if (plan.mode !== 'stream')
    call.emit('error', { code: plan.status, details: '100 % café', metadata: toMetadata(plan.trailers) });
}

if (process.argv[2] === 'grpc') {
  const server = new grpc.Server();
  server.register('/Shop/Chat', serveGrpc, Buffer.from, Buffer.from, 'bidi');
  server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (_, port) => report('port', port));
} else {
  const app = createRequire(`${process.cwd()}/`)('express')().use(serveHttp);
  const server = app.listen(0, '127.0.0.1', () => report('port', server.address().port));
  server.on('checkContinue', app).keepAliveTimeout = 600_000;
  new WebSocketServer({ server }).on('connection', (peer, request) => {
    begin(request);
    peer.on('message', (message) => peer.send(message));
  });
}

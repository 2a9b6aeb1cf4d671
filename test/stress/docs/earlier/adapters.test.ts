/** The last release's examples of Consul's API and of xDS. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { ROOT } from '../../../../apps/dev/src/repository.ts';
import { serveGrpc, skip } from '../../../interop/adapters/xds-callers.ts';
import { QUICK_BUILD } from '../../../support/go.ts';
import { buildSpringCloudCaller, javaProgram } from '../../../support/java.ts';
import { grpcJsXdsProject } from '../../../support/npm.ts';
import { freePorts, portsInARow } from '../../../support/ports.ts';
import { findEnvoy, pythonProgram } from '../../../support/python.ts';
import { Examples } from './examples.ts';
import { PLAIN_SERVER, startRegistry, Terminal } from './terminal.ts';

const CONSUL = 'docs/guide/consul.md';
const XDS = 'docs/guide/xds.md';
const examples = new Examples(import.meta.filename);

/** Each row frames the guide's lines in a program that prints the answer of one call. */
const CALLERS = [
  {
    library: 'grpcio',
    words: 'insecure_channel',
    file: 'caller.py',
    frame: (code: string) =>
      `import grpc\n${code}print(channel.unary_unary("/shop.Orders/Who")(b"").decode())`,
    command: `'${pythonProgram('python')}' caller.py`,
  },
  {
    library: 'grpc-js',
    words: 'grpc-js-xds',
    file: 'caller.mjs',
    frame: (code: string) => `import { credentials, makeClientConstructor } from '@grpc/grpc-js';
      const who = { path: '/shop.Orders/Who', requestSerialize: Buffer.from, responseDeserialize: String };
      const Orders = makeClientConstructor({ who }, 'Orders');
      ${code}
      orders.who('', (error, answer) => process.stdout.write(String(error ?? answer), () => process.exit()));`,
    command: 'node caller.mjs',
  },
  {
    library: 'grpc-java',
    words: 'newChannelBuilder',
    file: 'Caller.java',
    frame: (code: string) => `import io.grpc.*;
      public class Caller {
        public static void main(String[] args) {
          ${code}
          System.out.println(io.grpc.stub.ClientCalls.blockingUnaryCall(channel, XdsCaller.WHO, CallOptions.DEFAULT, ""));
          System.exit(0);
        }
      }`,
    command: `export CLASSPATH='${javaProgram('XdsCaller')?.at(-2)}':.; javac -proc:none Caller.java; java Caller`,
  },
  {
    library: 'grpc-go',
    words: 'grpc.NewClient',
    file: 'go/main.go',
    frame(code: string) {
      const [imports, statement] = code.split('\n\n');
      return `package main
        import ("context"; "fmt"; "google.golang.org/grpc"; "google.golang.org/grpc/credentials/insecure")
        ${imports}
        type text struct{}
        func (text) Name() string { return "text" }
        func (text) Marshal(any) ([]byte, error) { return nil, nil }
        func (text) Unmarshal(data []byte, into any) error { *into.(*string) = string(data); return nil }
        func main() {
          ${statement}
          var answer string
          if err == nil { err = channel.Invoke(context.Background(), "/shop.Orders/Who", "", &answer, grpc.ForceCodec(text{})) }
          if err != nil { panic(err) }
          fmt.Println(answer)
        }`;
    },
    command: `'${ROOT}/test/tools/foreign/xds-client/build.sh' 1.83.2 caller go; ./caller`,
  },
];

test("Consul's API shows an instance of `musterd run` with its tags", async () => {
  await using terminal = new Terminal();
  const [port = 0] = await freePorts(1);
  const [start = '', curl = ''] = examples.take(CONSUL, '--listen-consul-urls', { 8500: port }).split('\n');
  await startRegistry(terminal, start, await portsInARow(2));
  terminal.write({ 'server.js': PLAIN_SERVER });

  const program = terminal.start(`exec ${examples.take(CONSUL, 'traefik.enable=true')}`);
  await program.ready(async () => {
    const [{ Service }] = JSON.parse(await terminal.run(curl));
    assert.equal(Service.Tags.length, 4);
    assert(Service.Tags.includes('traefik.http.routers.orders.rule=Host(`orders.example.com`)'));
  });
  await program.stop();
});

test('Spring Cloud calls a service by name, and follows it to another instance', async () => {
  await using terminal = new Terminal();
  const [port = 0] = await freePorts(1);
  await startRegistry(
    terminal,
    `musterd --listen-consul-urls=http://127.0.0.1:${port}`,
    await portsInARow(2),
  );
  terminal.write({
    'server.js': PLAIN_SERVER.replace('JSON.stringify(process.env)', 'process.env.WHO'),
    'application.properties': examples.take(CONSUL, 'spring.cloud.consul', { 8500: port }),
  });

  const first = terminal.start('WHO=first exec musterd run orders -- node server.js');
  const caller = terminal.start(`exec ${(await buildSpringCloudCaller()).join(' ')}`);
  await caller.ready(async () => assert.match(caller.output, /^answered by first$/m), 180_000);
  const second = terminal.start('WHO=second exec musterd run orders -- node server.js');
  await first.stop();
  await caller.ready(async () => assert.match(caller.output, /^answered by second$/m));
  await second.stop();
});

describe('xDS', { skip }, () => {
  const terminal = new Terminal({ ...QUICK_BUILD });
  let here: { 8502: number };
  let bootstrap: string;
  let stopServer: () => void;

  before(async () => {
    here = { 8502: await portsInARow(1) };
    await startRegistry(terminal, examples.take(XDS, '--listen-xds-urls', here), await portsInARow(2));
    terminal.linkPackages(join(await grpcJsXdsProject(), 'node_modules'));
    bootstrap = await terminal.run(
      `{\n${examples.take(XDS, 'init xds', here)}} >&2; printenv GRPC_XDS_BOOTSTRAP`,
    );
    const { port, kill } = await serveGrpc('first', '127.0.0.1');
    stopServer = kill;
    await terminal.run(
      `musterd ctl service register orders --id first --url grpc://127.0.0.1:${port} --permanent`,
    );
  });
  after(async () => {
    stopServer?.();
    await terminal[Symbol.asyncDispose]();
  });

  for (const { library, words, file, frame, command } of CALLERS)
    test(`${library} dials a service`, async () => {
      terminal.write({ [file]: frame(examples.take(XDS, words)) });
      assert.equal(await terminal.run(`export GRPC_XDS_BOOTSTRAP='${bootstrap}'; ${command}`), 'first');
    });

  test('Envoy passes a request on', async () => {
    const [port = 0] = await freePorts(1);
    await terminal.run('musterd ctl service deregister orders first');
    terminal.write({ 'server.js': PLAIN_SERVER });
    const program = terminal.start('WHO=second exec musterd run orders -- node server.js');
    // With hot restarts, an Envoy would take the place of any other on this machine.
    terminal.addCommand('envoy', `'${findEnvoy()}' --disable-hot-restart --concurrency 1`);

    const envoy = terminal.start(examples.take(XDS, 'init envoy', { ...here, 10000: port }));
    const curl = examples.take(XDS, 'curl --proxy', { 10000: port });
    await envoy.ready(async () => assert.equal(JSON.parse(await terminal.run(curl)).WHO, 'second'));
    await envoy.stop('SIGKILL');
    await program.stop();
  });
});

test('no example is left out', { skip }, () => examples.assertAllTaken());

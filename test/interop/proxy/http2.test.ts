/** The test suites of others, through the proxy: the interoperability cases of grpc-go, and h2spec. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import { Child } from '../../support/child.ts';
import { buildGoProgram, goProgram } from '../../support/go.ts';
import { runH2spec } from '../../support/h2spec.ts';
import { addInstance, NO_PROXY_VARIABLES, register } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';
import { IS_STRESS, stressTest } from '../../support/stress.ts';
import { createInstance, echo, setUpStage } from '../../system/proxy/stage.ts';

/** The client's other cases need a login at Google, except `pick_first_unary`, which needs a server that reports an id. */
const CASES = [
  'empty_unary',
  'large_unary',
  'client_streaming',
  'server_streaming',
  'ping_pong',
  'empty_stream',
  'cancel_after_first_response',
  'status_code_and_message',
  'special_status_message',
  'custom_metadata',
  'unimplemented_method',
  'unimplemented_service',
];
/** These have deadlines of their own, or race a cancellation against a response. */
const TIMED_CASES = [
  'timeout_on_sleeping_server',
  'cancel_after_begin',
  'rpc_soak',
  'channel_soak',
  'orca_per_rpc',
  'orca_oob',
];
const ORCA_CONFIG = '{"loadBalancingConfig":[{"test_backend_metrics_load_balancer":{}}]}';

const stage = setUpStage(['--upstream', 'interop', '--upstream', 'pages']);
const client = goProgram('grpc-interop-client-1.83.2');
const server = goProgram('grpc-interop-server-1.83.2');
const caller = goProgram('proxy-caller');

/** Starts grpc-go's server as the instance of `interop`, and resolves once the proxy reaches that server. */
async function startInteropServer(t: TestContext): Promise<void> {
  const [port] = (await freePorts(1)) as [number];
  const instance = new Child(server as string, [`--port=${port}`]);
  t.after(() => instance.stop('SIGKILL'));
  await instance.ready(() => once(connect(port, '127.0.0.1').resume().end(), 'close'));
  await register(stage.muster, 'interop', `grpc://127.0.0.1:${port}`);
  await instance.ready(async () => assert.equal((await stage.call('HTTP/2', 'interop.muster')).status, 415));
}

test("grpc-go's interoperability cases pass", { skip: !client || !server, timeout: 120_000 }, async (t) => {
  await startInteropServer(t);

  const address = ['--server_host=127.0.0.1', `--server_port=${stage.proxy.findUpstream('interop')}`];
  for (const name of IS_STRESS ? [...CASES, ...TIMED_CASES] : CASES) {
    await t.test(name, async () => {
      const config = name.startsWith('orca') ? [`--service_config_json=${ORCA_CONFIG}`] : [];
      const run = new Child(client as string, [...address, ...config, `--test_case=${name}`], {
        env: NO_PROXY_VARIABLES,
      });
      assert.equal(await run.exited, 'exit code 0', run.output);
    });
  }
});

// On both sides, grpc-go 1.83.2 answers data with a window update and a ping (`handleData` in its package `internal/transport`).
test('the pings of grpc-go during tiny messages are no flood', { skip: !caller || !server }, async (t) => {
  await startInteropServer(t);

  const run = new Child(caller as string, [], { env: NO_PROXY_VARIABLES, stdin: 'pipe' });
  run.process.stdin?.end(`grpc-go-ping-pong 127.0.0.1:${stage.proxy.findUpstream('interop')}\n`);
  await once(run.process, 'close');
  assert.equal(run.output, '3000 rounds\n');
});

// h2spec opens all 10,000 streams that the proxy allows, and waits only a few seconds for each answer.
stressTest('h2spec 2.2.1 passes', { timeout: 300_000 }, async () => {
  const h2spec = await buildGoProgram('h2spec');
  await addInstance(stage.muster, 'pages', createInstance('HTTP/2', echo), 'h2c');
  await stage.proxy.child.ready(async () =>
    assert.equal((await stage.call('HTTP/2', 'pages.muster')).status, 200),
  );

  const output = await runH2spec(h2spec, ['-p', String(stage.proxy.findUpstream('pages'))]);
  assert.match(output, /145 tests, 145 passed/, output.slice(output.indexOf('Failures:')));
});

/** The tests that run the examples of documents. */
import { type Block, type Selection, selects } from './blocks.ts';

export type Runner = {
  readonly file: string;
  /** A pattern for the names of the tests that run examples. By default all do. */
  readonly tests?: string;
  /** The tests are declared with `stressTest`. */
  readonly isStress?: true;
  readonly runs: Selection;
  /** The tests run this file, of which the example is a part. `test/stress/docs/earlier/excerpts.test.ts` checks that. */
  readonly excerptOf?: string;
};

const ALL = /^/;
const GUIDES = 'test/system/docs/guides.test.ts';
const followGuide = (page: string): Runner => ({
  file: GUIDES,
  tests: `commands of ${page}`,
  runs: { [`docs/guide/${page}`]: ALL },
});

const runStack = (file: string, tests: string, example: string, pattern: RegExp): Runner => ({
  file: `test/stress/calls/stacks/${file}`,
  tests,
  runs: { 'docs/guide/stacks.md': pattern },
  excerptOf: `apps/examples/stacks/${example}`,
});
/** The tests of this folder take their examples from the release's commit. */
const EARLIER = 'test/stress/docs/earlier';

export const RUNNERS: readonly Runner[] = [
  { file: 'test/system/docs/snippets.test.ts', runs: { '**': /^ts\n/ } },
  {
    file: GUIDES,
    tests: '^the commands of',
    runs: {
      'docs/guide/{discovering,dns,draining,incidents,keys,lanes,registering}.md': /^console/,
      'docs/guide/clusters.md': ALL,
    },
  },
  ...['other-languages.md', 'application.md', 'canaries.md', 'configuration.md', 'config-files.md'].map(
    followGuide,
  ),
  {
    file: 'test/interop/docs/guides.test.ts',
    runs: {
      'docs/guide/grpc.md': /^(?!.*pip install)/s,
      'docs/guide/browsers.md': /^(html|sh)/,
    },
  },
  { file: 'test/interop/docs/readme.test.ts', runs: { 'README.md': /^(?!sh\nnpm start)/ } },
  {
    file: 'test/system/configs/rest.test.ts',
    tests: 'of the (reference|guide)',
    runs: { 'docs/reference/rest.md': ALL, 'docs/guide/other-languages.md': /^python/ },
  },
  {
    file: 'test/stress/access/apply.test.ts',
    tests: 'the file in',
    runs: { 'docs/{operating,reference}/access.md': /^yaml\nservices:/ },
  },
  {
    file: 'apps/musterd/src/application/configs.test.ts',
    tests: 'the documents show',
    runs: { 'docs/reference/config-files.md': /^yaml/ },
  },
  {
    file: 'test/system/packages/musterd.test.ts',
    tests: 'its README',
    runs: { 'apps/musterd/README.md': /^(console|js|sh\nnpx)/ },
  },
  {
    file: 'test/stress/packages/test-kit.test.ts',
    tests: 'its README',
    runs: { 'apps/musterd/src/test-kit/README.md': /^js/ },
  },
  {
    file: 'test/interop/sdk/script.test.ts',
    tests: 'of this machine',
    runs: { 'docs/reference/access.md': /^html/ },
  },
  {
    file: 'test/interop/access/mutual-tls.test.ts',
    tests: "the guide's",
    runs: { 'docs/guide/mutual-tls.md': ALL },
  },
  {
    file: 'test/interop/access/sign-in/dex.test.ts',
    runs: { 'docs/reference/access.md': /staticClients|dex\.example/ },
  },
  {
    file: 'test/stress/access/sign-in/keycloak.test.ts',
    tests: 'one password',
    runs: { 'docs/reference/access.md': /kcadm|realms\/company/ },
  },
  {
    file: 'test/interop/adapters/consul.test.ts',
    tests: "leader is killed|the guide's",
    runs: { 'docs/guide/consul.md': /^(js|yaml|sh\nopenssl)/ },
  },
  {
    file: 'test/interop/adapters/dns.test.ts',
    tests: 'dig, HAProxy',
    runs: { 'docs/guide/dns.md': /^(haproxy|caddyfile)/ },
  },
  {
    file: 'test/interop/adapters/prometheus.test.ts',
    tests: 'with a password',
    runs: { 'docs/guide/prometheus.md': /^yaml/ },
  },
  {
    file: 'test/interop/adapters/xds.test.ts',
    tests: 'has a load balancer',
    isStress: true,
    runs: { 'docs/guide/xds.md': /^haproxy/ },
  },
  { file: 'test/interop/cluster/proxies/proxies.test.ts', runs: { 'docs/operating/proxies.md': ALL } },
  {
    file: 'test/interop/cluster/chart/chart.test.ts',
    tests: 'as the guide shows',
    runs: { 'docs/operating/programs.md': /^yaml\n(env|volumes)/ },
  },
  {
    file: 'test/stress/cluster/chart/gateway.test.ts',
    tests: 'values of the guide',
    runs: { 'docs/operating/gateway.md': /^yaml/ },
  },
  {
    file: 'test/stress/cluster/chart/registry.test.ts',
    runs: { '{docs/guide/kubernetes,apps/musterd/deploy/chart/README}.md': /^yaml/ },
  },
  { file: 'test/stress/adapters/checks.test.ts', runs: { 'docs/guide/health-checks.md': /^yaml/ } },
  {
    file: 'test/stress/configs/nginx-as-root.test.ts',
    runs: { 'docs/reference/config-files.md': /htpasswd/ },
  },
  { file: 'test/stress/packages/react.test.ts', runs: { 'docs/guide/browsers.md': /^tsx/ } },
  { file: 'test/stress/docs/shop.test.ts', runs: { 'apps/examples/shop/README.md': ALL } },
  {
    file: 'test/interop/configs/live-settings.test.ts',
    tests: 'when the command returns',
    runs: { 'apps/examples/live-settings/README.md': /^sh/ },
  },
  {
    file: 'test/stress/application/django-notes.test.ts',
    tests: 'the guide',
    runs: { 'docs/guide/databases.md': ALL, 'apps/examples/django-notes/README.md': /^sh\nCLONE/ },
  },
  {
    file: 'test/stress/application/polyglot-shop.test.ts',
    tests: 'in four languages',
    runs: { 'apps/examples/polyglot-shop/README.md': /^(?!sh\npython)/ },
  },
  {
    file: 'test/system/docs/operating.test.ts',
    runs: {
      'docs/operating/{access,alarms,gateway,monitoring}.md': /^console/,
      'docs/{operating/cluster,guide/prometheus}.md': ALL,
    },
  },
  {
    file: 'test/stress/docs/drills/cluster.test.ts',
    runs: { 'docs/operating/{lost-majority,new-authority}.md': ALL },
  },
  { file: 'test/stress/docs/drills/deploy.test.ts', runs: { 'docs/operating/deploying.md': ALL } },
  runStack('clients.test.ts', 'axios pass a dead instance', 'clients/axios.js', /axios\.post/),
  runStack('next.test.ts', '^at SIGTERM', 'next/instrumentation.js', /NEXT_RUNTIME/),
  runStack('runtimes.test.ts', '^Bun a rolling restart', 'bun/orders.js', /Bun\.serve/),
  runStack('tests.test.ts', 'Vitest$', 'tests/vitest.test.mjs', /standIn/),
  runStack('opentelemetry.test.ts', "the example's shop", 'opentelemetry/instrumentation.js', /NodeSDK/),
  runStack('openapi.test.ts', '^openapi-fetch with', 'openapi-fetch/main.ts', /client\.PUT/),
  runStack('deploy.test.ts', 'bundle of esbuild', 'deploy/build.js', /banner:/),
  {
    file: `${EARLIER}/adapters.test.ts`,
    runs: { 'docs/guide/consul.md': /^(sh\nmusterd|properties)/, 'docs/guide/xds.md': /^(?!haproxy)/ },
  },
  {
    file: `${EARLIER}/application.test.ts`,
    runs: {
      'docs/reference/application.md': /^dotenv|upstream: web=3000/,
      'apps/examples/live-settings/README.md': /^console/,
    },
  },
  {
    file: `${EARLIER}/containers.test.ts`,
    runs: {
      'docs/operating/containers.md': /init compose/,
      'docs/operating/access.md': /API_SERVER/,
      'apps/musterd/deploy/chart/README.md': /helm install/,
    },
  },
  {
    file: `${EARLIER}/ctl.test.ts`,
    runs: {
      'docs/reference/cli.md': ALL,
      'docs/reference/access.md': /auth enable|ETCD_AUTH_TOKEN/,
      'docs/operating/access.md': /pipeline:|--dry-run/,
      'docs/operating/programs.md': /^ini/,
      'apps/musterd/README.md': /MUSTER_CACERT/,
    },
  },
  {
    file: `${EARLIER}/docker.test.ts`,
    runs: {
      'docs/operating/{containers,gateway}.md': /^sh\ndocker run/,
      'docs/operating/programs.md': /build: \.\/orders/,
    },
  },
  {
    file: `${EARLIER}/from-etcd.test.ts`,
    runs: { 'docs/operating/moving-from-etcd.md': ALL, 'docs/reference/cluster.md': /snapshot restore/ },
  },
  { file: `${EARLIER}/health-checks.test.ts`, runs: { 'docs/guide/health-checks.md': /^(sh|ini)\n|redis:/ } },
  {
    file: `${EARLIER}/installing.test.ts`,
    runs: {
      '{apps/{examples/react,musterd,musterd/src/test-kit},packages/*}/README.md': /^sh\nnpm install/,
      'docs/guide/grpc.md': /pip install/,
    },
  },
  {
    file: `${EARLIER}/languages.test.ts`,
    runs: { 'apps/examples/{django-notes,polyglot-shop}/README.md': /^sh\npython3 -m venv/ },
  },
  {
    file: `${EARLIER}/resolvers.test.ts`,
    runs: { 'docs/guide/{dns,kubernetes}.md': /^(dnsmasq|unbound|named|ini|corefile)\n/ },
  },
  {
    file: `${EARLIER}/sdk.test.ts`,
    runs: {
      'docs/guide/browsers.md': /^js\n/,
      'docs/reference/{load-probes,rules}.md': /^(http|yaml)\n/,
    },
  },
];

export const runsBlock = ({ runs }: Runner, block: Block): boolean => selects(runs, block);

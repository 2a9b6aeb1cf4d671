// Does with grpc-js what main.go does. It runs in a project that has the two packages.
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { register } from '@grpc/grpc-js-xds';

register();
// Each channel rebuilds its balancers at every change, which is slow, so callers of one name share theirs.
const clients = {};
let burst = 0;
process.stdin.on('data', (line) => (burst = Number(line)));
for (const [index, target] of process.argv.slice(2).entries()) {
  const [name, header] = target.split('#');
  const metadata = Metadata.fromHttp2Headers(header ? { [header]: '1' } : {});
  const client = (clients[name] ??= new Client(name, credentials.createInsecure()));
  const report = (error, answer) => {
    console.log(target, error ? `! ${error.code} ${JSON.stringify(error.details)}` : answer);
    proceed();
  };
  const isFirst = target === process.argv[2];
  const proceed = () => {
    if (isFirst && burst-- > 0) call();
    else setTimeout(isFirst && index > 0 ? proceed : call, 20);
  };
  const call = () =>
    client.makeUnaryRequest(
      '/shop.Orders/Who',
      Buffer.from,
      String,
      '',
      metadata,
      { deadline: Date.now() + 60_000 },
      report,
    );
  call();
}

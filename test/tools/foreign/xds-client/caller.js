// Does with grpc-js what main.go does. It runs in a project that has the two packages.
import { Client, credentials } from '@grpc/grpc-js';
import { register } from '@grpc/grpc-js-xds';

register();
for (const target of process.argv.slice(2)) {
  const client = new Client(target, credentials.createInsecure());
  const report = (error, answer) => {
    console.log(target, error ? `! ${error.code} ${JSON.stringify(error.details)}` : answer);
    setTimeout(call, 20);
  };
  const call = () =>
    client.makeUnaryRequest(
      '/shop.Orders/Who',
      Buffer.from,
      String,
      '',
      { deadline: Date.now() + 60_000 },
      report,
    );
  call();
}

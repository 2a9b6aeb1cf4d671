/** An instance of `orders` that uses the given SDK, and answers with its version. It prints a line when it has registered. */
import { createServer } from 'node:http';

const [sdk = '', id = '', version = ''] = process.argv.slice(2);
const { connect } = (await import(sdk)) as typeof import('@muster/sdk');
const server = createServer((_, response) => response.end(version)).listen(0, '127.0.0.1');
await connect().services.register({ name: 'orders', id, version, server });
console.log('registered');

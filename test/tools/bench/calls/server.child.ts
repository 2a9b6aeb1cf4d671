/** An instance that has nothing to do but to answer. Sends its port. */
import { createServer } from 'node:http';

const server = createServer((_, response) => response.end('{"ok":true}'));
// An `http.Agent` without a `timeout` ignores the keep-alive hint, and would now and then use a connection as it closes.
server.keepAliveTimeoutBuffer = 600_000;
server.listen(0, '127.0.0.1', () => process.send?.(Object(server.address()).port));

// Does with Node's clients and with curl what main.go does.
import { execFile } from 'node:child_process';
import http from 'node:http';
import https from 'node:https';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { Client, credentials } from '@grpc/grpc-js';

const get = (url, done) => (url.startsWith('https:') ? https : http).get(url, done);

const CLIENTS = {
  curl: async (url) => (await promisify(execFile)('curl', ['--silent', '--show-error', url])).stdout,
  'node:http': (url) => new Promise((resolve, reject) => get(url, resolve).on('error', reject)).then(text),
  fetch: async (url) => (await fetch(url)).text(),
  WebSocket: (url) =>
    new Promise((resolve, reject) => {
      const socket = new WebSocket(url);
      socket.onmessage = ({ data }) => resolve(data);
      socket.onerror = ({ error }) => reject(error);
    }),
  async 'grpc-js'(target) {
    const client = new Client(target, credentials.createInsecure());
    const call = promisify(client.makeUnaryRequest.bind(client));
    return call('/shop.Orders/Who', Buffer.from, String, '').finally(() => client.close());
  },
};

for await (const line of createInterface(process.stdin)) {
  const [client, target] = line.split(' ');
  const answer = await CLIENTS[client](target).catch((error) => `! ${error} ${error.cause ?? ''}`);
  console.log(answer.replaceAll('\n', ' '));
}

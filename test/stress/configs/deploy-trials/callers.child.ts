/**
 * Calls every service at a steady rate, and prints the number of answers each second. Each line of its input lists the ports of the hosts
 * that a load balancer would know, as JSON.
 */
import { request } from 'node:http';
import { createInterface } from 'node:readline';
import { connect } from '@muster/sdk';
import { CALLS_PER_SECOND, listCallers, SERVICES } from './settings.ts';

const CALL_TIMEOUT_MS = 5000;
/** On a busy machine calls are left out, and do not pile up. */
const BURST_MAX = 10;

const muster = connect();
let hosts: number[][] = [];
let answers = 0;

async function callByName(service: string, method: string, path: string): Promise<void> {
  const signal = AbortSignal.timeout(CALL_TIMEOUT_MS);
  const response = await muster.fetch(`http://${service}.muster${path}`, { method, signal });
  await response.arrayBuffer();
  answers++;
}

function callPlainly(port: number | undefined, method: string, path: string): void {
  if (port === undefined) return;

  const outgoing = request({ host: '127.0.0.1', port, method, path }, (response) => {
    response.resume();
    answers++;
  });
  outgoing.on('error', () => {}).end();
}

function call(service: string, index: number, number: number): void {
  const callers = listCallers(service);
  const [method, path] = Math.random() < 0.5 ? ['GET', '/items'] : ['POST', '/orders'];
  const host = hosts[Math.floor(number / callers.length) % hosts.length];
  if (callers[number % callers.length] === 'plain') callPlainly(host?.[index], method, path);
  else callByName(service, method, path).catch(() => {});
}

createInterface(process.stdin).on('line', (line) => {
  hosts = JSON.parse(line);
});

let made = 0;
setInterval(() => {
  const due = Math.floor((performance.now() * CALLS_PER_SECOND) / 1000);
  for (made = Math.max(made, due - BURST_MAX); made < due; made++)
    for (const [index, service] of SERVICES.entries()) call(service, index, made);
}, 20);
setInterval(() => console.log(`answers ${answers}`), 1000);

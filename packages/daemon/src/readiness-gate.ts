import type { RequestListener } from 'node:http';

/** Fails `/readyz`, so that load balancers avoid a stopping server, and passes all other requests to `next`. */
export function failingReadiness(next: RequestListener, role: string): RequestListener {
  return (req, res) => {
    if (!/^(?:\w+:\/\/[^/]*)?\/readyz(?:[/?]|$)/.test(req.url ?? '')) return next(req, res);
    res.writeHead(503, { 'Content-Type': 'text/plain; charset=utf-8' });
    res.end(`[-]stopping failed: this ${role} is stopping\n`);
  };
}

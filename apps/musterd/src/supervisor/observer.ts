/** The supervisor's `UsageObserver` for a real program. */
import { fetchPage, type ProbeTarget } from '@muster/probes';
import {
  DEADLINES,
  type Scrape,
  type ServiceSpec,
  type SocketUse,
  type UsageObserver,
} from '@muster/supervisor';
import { readCounters } from './request-counters.ts';
import { listSocketUses } from './sockets.ts';

/** Without `metrics_path`, Prometheus' own default is tried, and then that of Spring Boot. */
const USUAL_PATHS = ['/metrics', '/actuator/prometheus'];
const SCRAPE_BYTES_MAX = 8 * 1024 * 1024;
/** All exporters can write this format, and some would prefer another. */
const TEXT_FORMAT = 'text/plain;version=0.0.4';
/** A page of metrics is empty, or begins with a comment or a sample. */
const METRICS = /^\s*(?:$|# (?:HELP|TYPE) |[A-Za-z_][\w:]*(?:\{| [\d.]+\n))/;

const FAILED: Scrape = { counters: undefined, lacksMetrics: false };

export class ProgramObserver implements UsageObserver {
  readonly #spec: ServiceSpec;
  readonly #port: number;
  readonly #findTarget: (timeoutMs: number) => Promise<ProbeTarget>;
  /** The path at which the program has answered with metrics. */
  #path: string | undefined;

  constructor(spec: ServiceSpec, port: number, findTarget: (timeoutMs: number) => Promise<ProbeTarget>) {
    this.#spec = spec;
    this.#port = port;
    this.#findTarget = findTarget;
  }

  async scrape(): Promise<Scrape> {
    const { check, metadata } = this.#spec.fields;
    const named = metadata?.metrics_path?.startsWith('/') ? [metadata.metrics_path] : USUAL_PATHS;
    const target = await this.#findTarget(DEADLINES.evidence.scrapeMs);
    // A program may admit only its own `Host`, which its health check then names.
    const headers = { ...target.headers, ...check?.headers, accept: TEXT_FORMAT };
    const isHttp2 = this.#spec.scheme === 'h2c';

    let hasFailed = this.#path !== undefined;
    for (const path of this.#path === undefined ? named : [this.#path]) {
      const page = await fetchPage({ ...target, headers }, path, isHttp2, SCRAPE_BYTES_MAX);
      if (!page) return FAILED;

      hasFailed ||= page.status >= 500;
      if (page.status !== 200 || !METRICS.test(page.text)) continue;

      if (page.text.trim() !== '') this.#path = page.path;
      const probePaths = [...named, page.path, check?.http ?? ''];
      return { counters: readCounters(page.text, probePaths), lacksMetrics: false };
    }
    return { counters: undefined, lacksMetrics: !hasFailed };
  }

  listSockets(): Promise<readonly SocketUse[]> {
    return listSocketUses(this.#port);
  }
}

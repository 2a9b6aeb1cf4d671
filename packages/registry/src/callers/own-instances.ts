/** The instances that the client on one socket registers. It speaks for those whose keys it may also write. */
import type { ReportRow, TrialFrame } from '@muster/contract';
import { instanceKey } from '@muster/services';
import type { Reporter, TrafficTable } from '../traffic/traffic-table.ts';
import type { CallerLogin } from './logins.ts';
import type { Observers, Registrant } from './observers.ts';

type InstanceName = ReturnType<Reporter['listInstances']>[number];

type OwnInstance = InstanceName & {
  /** The login of the subscription, until the store has said what that may write. */
  login: CallerLogin | undefined;
  /** The question to the store, while it is under way. It never rejects. */
  checking: Promise<void> | undefined;
  /** Whether the client is known to have the permission to write the instance's key. */
  mayWrite: boolean;
  /** Removes the instance from the observers. */
  readonly leave: () => void;
};

/** What the instances need of their socket. */
type Socket = {
  /** Whether the client has a subscription with `calls` that includes the service. */
  calls(ns: string, service: string): boolean;
  send(frame: TrialFrame): void;
};

export class OwnInstances implements Registrant {
  readonly #observers: Observers;
  readonly #traffic: TrafficTable;
  readonly #socket: Socket;
  /** By the id of the subscription that watches the key. */
  readonly #instances = new Map<string, OwnInstance>();

  constructor(observers: Observers, traffic: TrafficTable, socket: Socket) {
    this.#observers = observers;
    this.#traffic = traffic;
    this.#socket = socket;
  }

  /** It asks for the permission at once, because a subscription outlives its token. */
  add(subscription: string, name: InstanceName, token: string | undefined): void {
    const login = this.#observers.findLogin({ token });
    const leave = this.#observers.addRegistrant(name.namespace, name.service, this);
    const instance = { ...name, login, checking: undefined, mayWrite: false, leave };
    this.#instances.set(subscription, instance);
    void this.#check(instance);
  }

  delete(subscription: string): void {
    this.#instances.get(subscription)?.leave();
    this.#instances.delete(subscription);
  }

  /** The instances stay listed, because reports on a lost client still name its services. */
  close(): void {
    for (const { leave } of this.#instances.values()) leave();
  }

  list(): InstanceName[] {
    return [...this.#instances.values()];
  }

  /** Returns a test of whether a row is about an instance that the client speaks for. It is exact once `checking` has resolved. */
  createPermit(ns: string): { permits(row: ReportRow): boolean; checking: Promise<unknown> | undefined } {
    const own = [...this.#instances.values()].filter(({ namespace }) => namespace === ns);
    const byName = new Map(own.map((instance) => [`${instance.service}/${instance.id}`, instance]));
    const checks = own.flatMap((instance) => this.#check(instance) ?? []);
    return {
      permits: ({ service, instance }) => byName.get(`${service}/${instance ?? ''}`)?.mayWrite === true,
      checking: checks.length > 0 ? Promise.all(checks) : undefined,
    };
  }

  /**
   * A frame may name thousands of instances, and go to as many sockets. So a client that does not call the service learns only of its own
   * instances on trial. If it has none, the frame names one other, because a frame without instances ends the trial.
   */
  tellOwnTrial(frame: TrialFrame, onTrial: ReadonlySet<string>): void {
    const { ns, service } = frame;
    const own = [...this.#instances.values()].filter(
      (instance) => instance.namespace === ns && instance.service === service,
    );
    for (const instance of own) void this.#check(instance);
    if (!own.some(({ mayWrite }) => mayWrite)) return;
    if (this.#socket.calls(ns, service)) return this.#socket.send(frame);

    const named = own.map(({ id }) => id).filter((id) => onTrial.has(id));
    this.#socket.send({ ...frame, instances: named.length > 0 ? named : frame.instances.slice(0, 1) });
  }

  /** Asks the store unless it has answered. A question that fails is repeated with the next report or trial. */
  #check(instance: OwnInstance): Promise<void> | undefined {
    const { namespace: ns, service, id } = instance;
    instance.checking ??= instance.login
      ?.findPermissions()
      .then(({ mayWrite }) => {
        instance.login = undefined;
        instance.mayWrite = mayWrite(instanceKey({ ns, service, id }));
        const frame = this.#traffic.trials.get(`${ns}/${service}`);
        if (frame) this.tellOwnTrial(frame, new Set(frame.instances));
      })
      .catch(() => {})
      .finally(() => (instance.checking = undefined));
    return instance.checking;
  }
}

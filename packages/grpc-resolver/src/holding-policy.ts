import { type ChannelOptions, connectivityState, experimental } from '@grpc/grpc-js';

const NAME = 'muster_holding';

/** A policy without connections, under which calls wait. Switching to it makes the channel discard its policy. */
class HoldingPolicy implements experimental.LoadBalancer {
  readonly #channel: experimental.ChannelControlHelper;

  constructor(channel: experimental.ChannelControlHelper) {
    this.#channel = channel;
  }

  updateAddressList(): boolean {
    // The channel keeps the previous policy until the new one reports a state other than CONNECTING.
    this.#channel.updateState(connectivityState.IDLE, new experimental.QueuePicker(this), null);
    // Refusing the update keeps the channel's timeouts and retry rules in force.
    return false;
  }

  exitIdle(): void {}
  resetBackoff(): void {}
  destroy(): void {}
  getTypeName = () => NAME;
}

class HoldingConfig implements experimental.TypedLoadBalancingConfig {
  static createFromJson = () => new HoldingConfig();
  getLoadBalancerName = () => NAME;
  toJsonObject = () => ({ [NAME]: {} });
}

/** Registers the policy and returns the service config that selects it. */
export function holding() {
  experimental.registerLoadBalancerType(NAME, HoldingPolicy, HoldingConfig);
  return experimental.statusOrFromValue({ loadBalancingConfig: [{ [NAME]: {} }], methodConfig: [] });
}

/** Whether the channel's own service config selects `pick_first`: by name, by default, or inside another policy. */
export function picksFirst({ 'grpc.service_config': text }: ChannelOptions): boolean {
  if (text === undefined) return false;
  const policy = experimental.selectLbConfigFromList(
    JSON.parse(text || '{}').loadBalancingConfig ?? [],
    true,
  );
  return JSON.stringify(policy?.toJsonObject() ?? {}).includes('"pick_first"');
}

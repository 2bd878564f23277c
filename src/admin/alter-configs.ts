/** Changes the settings of a topic, a broker or the cluster. */
import type { Admin, CallOptions, ConfigOwner, TopicConfigChange } from '../client/index.ts';

export async function alterConfigs(admin: Admin, owner: ConfigOwner, change: TopicConfigChange, call: CallOptions): Promise<void> {
  if (owner === 'cluster') await admin.alterBrokerConfigs(undefined, change, call);
  else if ('topic' in owner) await admin.alterTopicConfigs(owner.topic, change, call);
  else await admin.alterBrokerConfigs(owner.brokerId, change, call);
}

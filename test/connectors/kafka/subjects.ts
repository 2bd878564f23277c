import { randomUUID } from 'node:crypto';
import kafkajs from 'kafkajs';
import { kafkaSource } from '../../../connectors/kafka/index.ts';
import { until } from '../../processes.ts';
import { type SourceSubject, WRONG_PASSWORD } from '../faults.ts';
import { withServer } from '../with-server.ts';
import { loginAs, startOther } from './servers.ts';
import { CLIENT_SECRET, startTokenServer } from './token-server.ts';

const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, ResourcePatternTypes } = kafkajs;

const rightTo = (topic: string, operation: kafkajs.AclOperationTypes) => ({
  resourceType: AclResourceTypes.TOPIC,
  resourceName: topic,
  resourcePatternType: ResourcePatternTypes.LITERAL,
  principal: 'User:guest',
  host: '*',
  operation,
  permissionType: AclPermissionTypes.ALLOW,
});

/** Runs Apache Kafka for the tests of a file. */
export function withKafka() {
  const kafka = withServer((opened) => startOther(opened, 'Kafka'));

  const source: SourceSubject = {
    source: kafkaSource,
    port: () => kafka().port,
    place: 'Kafka at',
    backlog: { rows: 10_000, bytes: 8_000 },
    wrongLogin: { config: () => loginAs('mirror', WRONG_PASSWORD), key: 'source.cluster.sasl.jaas.config' },
    questions: {
      proof: { after: { 'tasks.max': 2 } },
      refusal: {
        async begin({ topic }) {
          const denial = { ...rightTo(topic, AclOperationTypes.READ), permissionType: AclPermissionTypes.DENY };
          await kafka().admin.createAcls({ acl: [denial] });
          return () => kafka().admin.deleteAcls({ filters: [denial] });
        },
        fails: /TOPIC_AUTHORIZATION_FAILED/,
      },
      history: {
        async replace({ topic }: { topic: string }) {
          await kafka().admin.deleteTopics({ topics: [topic] });
          await until(async () => !(await kafka().admin.listTopics()).includes(topic));
          await kafka().newTopic(1, {}, topic);
        },
      },
      neighbour: () => source.prepare(kafka().port),
      values: {},
      async login() {
        const { config, state } = await startTokenServer();
        const change = () => {
          state.secret = 'second-secret';
          return state.secret;
        };
        return { key: CLIENT_SECRET, config: { ...config, [CLIENT_SECRET]: state.secret }, change };
      },
    },
    async prepare(port) {
      const topic = `topic-${randomUUID()}`;
      await kafka().admin.createAcls({ acl: [rightTo(topic, AclOperationTypes.ALL)] });
      await kafka().newTopic(1, {}, topic);
      return {
        topic,
        config: { ...kafka().configAt(port), ...loginAs('guest'), topics: topic },
        async add(rows) {
          const messages = rows.map((row) => ({ value: JSON.stringify(row) }));
          while (messages.length > 0) await kafka().producer.send({ topic, messages: messages.splice(0, 100) });
        },
      };
    },
  };

  return { source, kafka };
}

import { afterAll, beforeAll } from 'vitest';
import { kafkaSource } from '../../../connectors/kafka/index.ts';
import { describeSourceFaults, WRONG_PASSWORD } from '../faults.ts';
import { loginAs, type Other, startOther } from './servers.ts';

const opened = new AsyncDisposableStack();
let kafka: Other;
beforeAll(async () => {
  kafka = await startOther(opened, 'Kafka');
});
afterAll(() => opened.disposeAsync());

describeSourceFaults({
  ...{ source: kafkaSource, port: () => kafka.port, place: 'Kafka at', backlog: { rows: 10_000, bytes: 8_000 } },
  wrongLogin: { config: () => loginAs('mirror', WRONG_PASSWORD), key: 'source.cluster.sasl.jaas.config' },
  async prepare(port) {
    const topic = await kafka.newTopic();
    return {
      ...{ topic, config: { ...kafka.configAt(port), topics: topic } },
      async add(rows) {
        const messages = rows.map((row) => ({ value: JSON.stringify(row) }));
        while (messages.length > 0) await kafka.producer.send({ topic, messages: messages.splice(0, 100) });
      },
    };
  },
});

/** A single Apache Kafka broker, as the source of a migration or to compare with. */
import { writeFile } from 'node:fs/promises';
import { freePorts, TemporaryDirectory } from '../../processes.ts';
import { Running } from '../running.ts';
import { javaCommand, KAFKA_VERSION } from './jvm.ts';

const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qk';

export class RealKafka implements AsyncDisposable {
  readonly bootstrap: string;
  readonly #files: TemporaryDirectory;
  readonly #command: readonly string[];
  #broker: Running | undefined;

  private constructor(bootstrap: string, files: TemporaryDirectory, command: readonly string[]) {
    this.bootstrap = bootstrap;
    this.#files = files;
    this.#command = command;
  }

  /** `more` holds lines for `server.properties`. The listener for clients is called PLAINTEXT. */
  static async start(more: readonly string[] = []): Promise<RealKafka> {
    const files = new TemporaryDirectory();
    const port = await freePorts(2);
    const addresses = [
      `listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${port + 1}`,
      `controller.quorum.voters=1@127.0.0.1:${port + 1}`,
    ];
    const roles = [
      'process.roles=broker,controller',
      'node.id=1',
      'controller.listener.names=CONTROLLER',
      `log.dirs=${files.join('data')}`,
    ];
    // One broker cannot hold three replicas.
    const replicas = ['offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic'].flatMap((each) => [
      `${each}.replication.factor=1`,
      `${each}.num.partitions=1`,
    ]);
    const rest = ['transaction.state.log.min.isr=1', 'share.coordinator.state.topic.min.isr=1', 'group.initial.rebalance.delay.ms=0'];
    const settings = files.join('server.properties');
    await writeFile(settings, [...addresses, ...roles, ...replicas, ...rest, ...more].join('\n'));
    const [file = '', ...args] = await javaCommand(KAFKA_VERSION, 'tools');
    await new Running(file, [...args, 'kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', settings]).finished;
    const command = await javaCommand(KAFKA_VERSION, 'tools', '-Dorg.slf4j.simpleLogger.log.kafka.server=info', 'kafka.Kafka', settings);
    const kafka = new RealKafka(`127.0.0.1:${port}`, files, command);
    await kafka.restart();
    return kafka;
  }

  /** Kills the broker if it runs, and starts it with its data. */
  async restart(): Promise<void> {
    const [java = '', ...options] = this.#command;
    await this.#broker?.end('SIGKILL');
    this.#broker = new Running(java, options);
    await this.#broker.says(/Kafka Server started/);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#broker?.end('SIGKILL');
    this.#files[Symbol.dispose]();
  }
}

/** Defines the commands that run brokers on this machine, for program.ts. */
import { type Command, Option } from 'commander';
import { type Choose, examples } from './choose.ts';
import * as value from './options.ts';

export function defineDev(program: Command, choose: Choose): void {
  program
    .command('dev')
    .description('Runs a development cluster of broker processes on this machine')
    .option('--brokers <n>', 'Number of brokers', value.integer(1, 9), 3)
    .option('--port <port>', 'Port of broker 1; the other brokers use the next ports', value.integer(1, 65_500), 7101)
    .option('--data <dir>', 'Directory to keep the data in (default: a temporary one, deleted on exit)')
    .option('--secure', 'Enables TLS, logins and ACLs, and prints how to log in as the administrator')
    .option('--demo', 'Sends records through a topic and shows the cluster live')
    .option('--set <key=value>', 'Sets a configuration key on all brokers, or on the worker; can be repeated', value.assignment)
    .addHelpText(
      'after',
      examples(
        'flotilla dev                                  # prints "ready 127.0.0.1:7101,…"; Ctrl-C stops it',
        'flotilla dev --data ./data                    # keeps the data between runs',
        'flotilla dev --secure --json                  # prints one line with ready, ca, user and password',
        'flotilla dev --demo                           # 1, 2, 3 kill or restart a broker; q quits and verifies',
        'kill -9 $(cat data/broker-2.pid)              # the broker stays down',
        'echo start 2 > commands                       # restarts it, if dev runs with <> commands (a fifo)',
        'flotilla start --config data/broker-2/broker.yaml   # another way to restart it',
      ),
    )
    .action((options) => choose(async (session) => (await import('../commands/dev.ts')).dev(session, options)));

  program
    .command('demo')
    .description('Sends records through the topic `demo` of a running cluster and shows the cluster live')
    .option('--rate <n>', 'Records per second', value.integer(1, 100_000), 1_000)
    .option('--seconds <n>', 'Stops after this many seconds', value.integer(1, 86_400), 3_600)
    .addHelpText('after', examples('flotilla demo --rate 300        # q or Ctrl-C quits and prints the counts: sent, read, lost, doubled'))
    .action((options) => choose(async (session) => (await import('../demo/demo.ts')).demoOfRunning(session, options)));
}

export function defineStart(program: Command, choose: Choose): void {
  program
    .command('start')
    .description('Runs a production broker. With broker.processes, runs several broker processes under one supervisor')
    .option(
      '--config <file>',
      'YAML file with Kafka’s configuration keys, or a Kafka server.properties (default: use only the environment and --set)',
    )
    .option('--set <key=value>', 'Overrides a configuration key; can be repeated', value.assignment)
    .addOption(new Option('--supervised <id>').argParser(Number).hideHelp())
    .addHelpText(
      'after',
      examples(
        'flotilla start --config broker.yaml',
        'flotilla start --config broker.yaml --set broker.processes=auto   # on a machine with many cores',
        'flotilla start --config broker.yaml --set log.retention.ms=3600000',
        'FLOTILLA_LOG_RETENTION_MS=3600000 flotilla start --config broker.yaml',
      ),
    )
    .action(({ supervised, ...options }) =>
      choose(async (session) => {
        const { start, startSupervised } = await import('../commands/start.ts');
        return supervised === undefined ? start(session, options) : startSupervised(session, supervised);
      }),
    );

  program
    .command('format')
    .description('Prepares a broker’s empty data directory for a cluster, or a copied directory for a new cluster')
    .option('--config <file>', 'Configuration file of the broker (default: use only the environment and --set)')
    .option('--cluster-id <id>', 'Cluster id, which must be the same on all brokers (default: generate and print a new one)')
    .option('--from-backup', 'Treats the directory as a copy: keeps its data and gives it a new cluster id')
    .option('--set <key=value>', 'Overrides a configuration key; can be repeated', value.assignment)
    .addHelpText(
      'after',
      examples(
        'flotilla format --config broker-1.yaml                        # prints the cluster id',
        'flotilla format --config broker-2.yaml --cluster-id ID',
        'flotilla format --from-backup --config copy-1.yaml            # with several brokers, prints the id for all of them',
      ),
    )
    .action(({ fromBackup, ...options }) =>
      choose(async (session) =>
        fromBackup
          ? (await import('../commands/format-copy.ts')).formatCopy(session, options)
          : (await import('../commands/format.ts')).format(session, options),
      ),
    );
}

/** The commands that run brokers on this machine, their arguments and options: part of program.ts's tree. */
import { type Command, Option } from 'commander';
import { type Choose, examples } from './choose.ts';
import * as value from './options.ts';

export function defineDev(program: Command, choose: Choose): void {
  program
    .command('dev')
    .description('a cluster of broker processes on this machine, for development')
    .option('--brokers <n>', 'how many', value.integer(1, 9), 3)
    .option('--port <port>', 'port of broker 1; the others follow', value.integer(1, 65_500), 7101)
    .option('--data <dir>', 'keep the data here; without it, it is removed at the end')
    .option('--secure', 'with TLS, logins and ACLs; prints how to log in as the administrator')
    .option('--demo', 'feed a topic with real records and show what happens')
    .option('--set <key=value>', 'a configuration key of all brokers; may be repeated', value.assignment)
    .addHelpText(
      'after',
      examples(
        'flotilla dev                                  # prints "ready 127.0.0.1:7101,…", ends with Ctrl-C',
        'flotilla dev --data ./data                    # comes back with the same data',
        'flotilla dev --secure --json                  # one line with ready, ca, user and password',
        'flotilla dev --demo                           # 1 2 3 kill -9 a broker or bring it back, q ends with the proof',
        'kill -9 $(cat data/broker-2.pid)              # it stays dead …',
        'echo start 2 > commands                       # … until asked for, where dev runs with < commands (a fifo)',
        'flotilla start --config data/broker-2/broker.yaml   # or so',
      ),
    )
    .action((options) => choose(async (session) => (await import('../commands/dev.ts')).dev(session, options)));

  program
    .command('demo')
    .description('feeds the topic `demo` of a running cluster, and shows what happens')
    .option('--rate <n>', 'records a second', value.integer(1, 100_000), 1_000)
    .option('--seconds <n>', 'ends by itself after so many', value.integer(1, 86_400), 3_600)
    .addHelpText('after', examples('flotilla demo --rate 300        # q or Ctrl-C ends with the proof: sent, read, lost, doubled'))
    .action((options) => choose(async (session) => (await import('../demo/demo.ts')).demoOfRunning(session, options)));
}

export function defineStart(program: Command, choose: Choose): void {
  program
    .command('start')
    .description('one broker, as production runs it; with broker.processes, several as one')
    .option(
      '--config <file>',
      'YAML with Kafka’s configuration keys, or Kafka’s own server.properties; without it, the environment and --set say it all',
    )
    .option('--set <key=value>', 'overrides a key; may be repeated', value.assignment)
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
      choose(async (session) =>
        supervised === undefined
          ? (await import('../commands/start.ts')).start(session, options)
          : (await import('../processes/supervised.ts')).startSupervised(session, supervised),
      ),
    );

  program
    .command('format')
    .description('prepares the empty data directory of a broker for a cluster, or a copied one for a cluster of its own')
    .option('--config <file>', 'the configuration that the broker will start with; without it, the environment and --set say it all')
    .option('--cluster-id <id>', 'the same for all brokers of a cluster; without it, a new one is made and printed')
    .option('--from-backup', 'the directory is a copy: it keeps its data, and gets a cluster id of its own')
    .option('--set <key=value>', 'overrides a key; may be repeated', value.assignment)
    .addHelpText(
      'after',
      examples(
        'flotilla format --config broker-1.yaml                        # prints the cluster id',
        'flotilla format --config broker-2.yaml --cluster-id ID',
        'flotilla format --from-backup --config copy-1.yaml            # for several brokers: says which id to give all of them',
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

/** The commands about the cluster as a whole, their arguments and options: part of program.ts's tree. */
import { type Command, Option } from 'commander';
import { type Choose, examples } from './choose.ts';
import * as value from './options.ts';

export function defineCluster(program: Command, choose: Choose): void {
  const cluster = program.command('cluster').description('the cluster as a whole');
  cluster
    .command('describe')
    .description('brokers, who leads the metadata quorum, every partition’s leader and health')
    .addHelpText('after', examples('flotilla cluster describe', 'flotilla cluster describe --json | jq .controller'))
    .action(() => choose(async (session) => (await import('../commands/cluster.ts')).describeCluster(session)));
  defineHealth(cluster, choose);
}

function defineHealth(cluster: Command, choose: Choose): void {
  cluster
    .command('health')
    .description('what is wrong and what would mend it; exit 0 healthy, 1 degraded, 2 unavailable')
    .option('--watch', 'again and again, until Ctrl-C')
    .option('--wait', 'until it is healthy')
    .option('--timeout <seconds>', 'how long --wait waits; then the exit code says what it is', value.integer(0, 86_400), 300)
    .addHelpText(
      'after',
      examples(
        'flotilla cluster health',
        'flotilla cluster health --wait --timeout 60 && systemctl restart flotilla@2',
        "flotilla cluster health --json | jq '.findings[].message'",
      ),
    )
    .action((options) => choose(async (session) => (await import('../commands/health.ts')).clusterHealth(session, options)));
  cluster
    .command('roll')
    .description('restarts all brokers, one machine at a time; before and after each, every partition is whole')
    .requiredOption('--command <command>', 'run in a shell to restart a broker; {id} is its id, {machine} its broker.machine')
    .option('--timeout <seconds>', 'for a broker to come back, and for partitions to be whole', value.integer(1, 86_400), 300)
    .option('--from <id>', 'begin with this broker, where an earlier roll stopped', value.integer(1, 2 ** 31 - 1))
    .option('--brokers <id,…>', 'these alone, each with its whole machine, in this order', value.brokerIds)
    .addOption(
      new Option('--machine <name,…>', 'these machines alone, in this order').argParser(value.names).conflicts(['brokers', 'from']),
    )
    .addHelpText(
      'after',
      examples(
        "flotilla cluster roll --command 'ssh broker-{id} sudo systemctl restart flotilla'",
        "flotilla cluster roll --command 'docker compose restart flotilla-{id}' --timeout 120",
        "flotilla cluster roll --command './upgrade {id}' --brokers 3,1",
        "flotilla cluster roll --command 'ssh {machine} sudo systemctl restart flotilla'",
      ),
    )
    .action((options) => choose(async (session) => (await import('../commands/roll.ts')).rollCluster(session, options)));
}

export function defineFeature(program: Command, choose: Choose): void {
  const feature = program.command('feature').description('what the brokers’ releases can do, and what the cluster uses of it');
  feature
    .command('list')
    .description('the finalized feature level, and what each broker reads')
    .addHelpText('after', examples('flotilla feature list', 'flotilla feature list --json | jq .finalized'))
    .action(() => choose(async (session) => (await import('../commands/feature.ts')).listFeatures(session)));
  feature
    .command('upgrade')
    .description('finalizes a feature level, when all brokers run the new release; there is no way back')
    .addArgument(program.createArgument('[level]', 'default: the highest that all brokers read').argParser(value.integer(1, 2 ** 31 - 1)))
    .option('--dry-run', 'say whether it can be done, and change nothing')
    .addHelpText('after', examples('flotilla feature upgrade --dry-run', 'flotilla feature upgrade', 'flotilla feature upgrade 3'))
    .action((level, options) =>
      choose(async (session) => (await import('../commands/feature.ts')).upgradeFeatures(session, level, options)),
    );
}

/** Behind the other commands of `cluster`. */
export function defineBalance(program: Command, choose: Choose): void {
  program.commands
    .find((command) => command.name() === 'cluster')
    ?.command('balance')
    .description('evens what the brokers hold and lead, by count and by bytes; shows the plan first')
    .option('--dry-run', 'shows the plan, changes nothing')
    .option('--brokers <id,…>', 'only these give and take', value.brokerIds)
    .option('--at-a-time <n>', 'partitions that move at the same time', value.integer(1, 1000), 10)
    .addHelpText(
      'after',
      examples(
        'flotilla cluster balance --dry-run',
        'flotilla cluster balance --at-a-time 4   # Ctrl-C stops it, the same command goes on',
        "flotilla cluster balance --dry-run --json | jq '.moves | length'",
      ),
    )
    .action((options) => choose(async (session) => (await import('../commands/balance.ts')).balanceCluster(session, options)));
}

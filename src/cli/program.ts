/** The commands, their arguments and options, and their help. */
import { Command, CommanderError } from 'commander';
import type { Flags } from './access/settings.ts';
import { defineAccessOptions } from './arguments/access-options.ts';
import { type Choose, examples, type Run } from './arguments/choose.ts';
import { defineBalance, defineCluster, defineFeature } from './arguments/cluster-commands.ts';
import { defineController } from './arguments/controller-commands.ts';
import { defineBench, defineConsume, defineLog, defineProduce, defineRaft } from './arguments/data-commands.ts';
import { defineGroup } from './arguments/group-commands.ts';
import { kafkaHint } from './arguments/kafka-options.ts';
import { defineDev, defineStart } from './arguments/machine-commands.ts';
import * as value from './arguments/options.ts';
import { defineSchema } from './arguments/schema-commands.ts';
import { defineAcl, defineProfile, defineQuota, defineUser } from './arguments/security-commands.ts';
import { defineSecuritySetup } from './arguments/setup-commands.ts';
import { defineTopic } from './arguments/topic-commands.ts';
import { defineTransactions } from './arguments/transaction-commands.ts';
import { Exit } from './failures.ts';
import type { Streams } from './io.ts';
import type { GlobalOptions } from './session.ts';

export interface Parsed {
  readonly options: GlobalOptions;
  readonly command: Run;
}

/** What was asked for, or the exit code when that is all there is to do: help, or wrong usage. */
export async function parse(argv: readonly string[], streams: Streams): Promise<Parsed | number> {
  let command: Run | undefined;
  const program = defineProgram(streams, (run) => {
    command = run;
  });
  try {
    // A script that was saved on Windows ends its lines, and so its last arguments, in a carriage return.
    await program.parseAsync(
      argv.map((text) => text.replace(/(?<=.)\r$/, '')),
      { from: 'user' },
    );
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0 ? Exit.done : Exit.usage;
  }
  if (command === undefined) return Exit.usage;
  const { json, ...flags } = program.opts<Flags & { json?: boolean }>();
  return { command, options: { flags, json: json === true } };
}

/** The tree of commands. `choose` gets what to run; commander itself runs nothing. */
export function defineProgram(streams: Pick<Streams, 'stdout' | 'stderr' | 'env'>, choose: Choose): Command {
  const program = new Command('flotilla')
    .description('Event streaming: every partition is a Raft group, and its replicated log is the partition log.')
    .configureOutput({
      writeOut: (text) => streams.stdout.write(text),
      writeErr: (text) => streams.stderr.write(text),
      outputError: (text, write) => write(`${text}${kafkaHint(text)}`),
      getOutHelpWidth: () => streams.stdout.columns ?? 100,
      getErrHelpWidth: () => streams.stderr.columns ?? 100,
    })
    .exitOverride()
    .showHelpAfterError('(add --help for what is right, with examples)')
    .option('--json', 'results as JSON, for scripts')
    .addHelpText(
      'after',
      examples(
        'flotilla dev                                  # three brokers on this machine',
        'flotilla topic create orders --partitions 3 --replicas 3',
        'echo hello | flotilla produce orders',
        'flotilla consume orders --from beginning --until-end',
      ),
    );
  defineAccessOptions(program);
  defineDev(program, choose);
  defineStart(program, choose);
  defineSecuritySetup(program, choose);
  defineCluster(program, choose);
  defineFeature(program, choose);
  defineBroker(program, choose);
  defineController(program, choose);
  defineConfig(program, choose);
  defineTopic(program, choose);
  defineBalance(program, choose);
  defineReassign(program, choose);
  defineGroup(program, choose);
  defineTransactions(program, choose);
  defineSchema(program, choose);
  defineUser(program, choose);
  defineAcl(program, choose);
  defineQuota(program, choose);
  defineProfile(program, choose);
  defineLeader(program, choose);
  definePartition(program, choose);
  defineRaft(program, choose);
  defineLog(program, choose);
  defineProduce(program, choose);
  defineConsume(program, choose);
  defineBench(program, choose);
  defineCompletion(program, choose);
  return program;
}

function defineBroker(program: Command, choose: Choose): void {
  const broker = program.command('broker').description('the brokers of a running cluster: who they are, and taking them out of service');
  const id = () => program.createArgument('<id>', 'broker.id of the broker').argParser(value.integer(1, 2 ** 31 - 1));
  const load = () => import('./commands/broker.ts');
  const changing = (name: string) =>
    broker
      .command(name)
      .addArgument(id().argOptional())
      .option('--machine <name>', 'instead of an id: all brokers with this broker.machine');
  broker
    .command('list')
    .description('all brokers, what they lead and hold')
    .addHelpText('after', examples('flotilla broker list', 'flotilla broker list --json | jq \'.[] | select(.state != "active")\''))
    .action(() => choose(async (session) => (await load()).listBrokers(session)));
  broker
    .command('describe')
    .addArgument(id())
    .description('a broker, and how much it leads and holds')
    .addHelpText('after', examples('flotilla broker describe 2', 'flotilla broker describe 2 --json | jq .replicas'))
    .action((brokerId) => choose(async (session) => (await load()).describeBroker(session, brokerId)));
  changing('drain')
    .description('for maintenance: the broker leads nothing and gets no new replicas, until it is undrained; the replicas that it has stay')
    .option('--force', 'also where partitions would be without a majority if it was stopped')
    .option('--wait', 'ends when it leads nothing')
    .addHelpText(
      'after',
      examples(
        'flotilla broker drain 2 --wait   # then stop it; its state outlives restarts',
        'flotilla broker undrain 2',
        'flotilla broker drain --machine big-1 --wait',
      ),
    )
    .action((brokerId, options) => choose(async (session) => (await load()).drain(session, brokerId, options)));
  changing('undrain')
    .description('takes a drain back, or a decommission before its end')
    .addHelpText('after', examples('flotilla broker undrain 2'))
    .action((brokerId, options) => choose(async (session) => (await load()).undrain(session, brokerId, options)));
  changing('decommission')
    .description('for good: its replicas go to others; then it is removed, and its process ends')
    .option('--force', 'also where some of its replicas have no place now')
    .option('--wait', 'ends when it is removed; run again, it goes on watching')
    .addHelpText('after', examples('flotilla broker decommission 4 --wait', 'flotilla broker undrain 4   # back, before it is removed'))
    .action((brokerId, options) => choose(async (session) => (await load()).decommission(session, brokerId, options)));
}

function defineConfig(program: Command, choose: Choose): void {
  const config = program
    .command('config')
    .description('the effective configuration of a broker’s file; and settings of topics, brokers and the cluster while they run')
    .option('--config <file>', 'YAML with Kafka’s configuration keys, or Kafka’s own server.properties')
    .option('--set <key=value>', 'overrides a key; may be repeated', value.assignment)
    .addHelpText(
      'after',
      examples('flotilla config --config broker.yaml', 'flotilla config --set num.partitions=6 --json', 'flotilla config get cluster'),
    )
    .action((options) => choose(async (session) => (await import('./commands/config.ts')).config(session, options)));
  const whose = () => program.createArgument('<whose>', 'topic/NAME, broker/ID or cluster').argParser(value.configOwner);
  config
    .command('get')
    .addArgument(whose())
    .argument('[keys...]', 'only these')
    .description('settings as they are in effect, each with where its value comes from')
    .option('--changed', 'without those that are the default')
    .addHelpText(
      'after',
      examples(
        'flotilla config get broker/2',
        'flotilla config get topic/orders retention.ms',
        'flotilla config get cluster --changed --json',
      ),
    )
    .action((owner, keys, options) =>
      choose(async (session) => (await import('./commands/live-config.ts')).getConfig(session, owner, keys, options)),
    );
  config
    .command('set')
    .addArgument(whose())
    .addArgument(program.createArgument('<key=value...>').argParser(value.keyValue))
    .description('changes settings, all or none; brokers obey at once')
    .option('--dry-run', 'checks everything, changes nothing')
    .addHelpText(
      'after',
      examples(
        'flotilla config set cluster log.retention.ms=3d',
        'flotilla config set broker/2 log.cleaner.io.max.bytes.per.second=8MiB',
        'flotilla config set topic/orders retention.ms=7d retention.bytes=10GiB',
      ),
    )
    .action((owner, set, options) =>
      choose(async (session) => (await import('./commands/live-config.ts')).setConfig(session, owner, set, options)),
    );
  config
    .command('unset')
    .addArgument(whose())
    .argument('<keys...>')
    .description('back to what comes below: the cluster’s, the broker’s file, the default')
    .option('--dry-run', 'checks everything, changes nothing')
    .addHelpText('after', examples('flotilla config unset cluster log.retention.ms', 'flotilla config unset topic/orders retention.ms'))
    .action((owner, keys, options) =>
      choose(async (session) => (await import('./commands/live-config.ts')).unsetConfig(session, owner, keys, options)),
    );
}

function defineReassign(program: Command, choose: Choose): void {
  const reassign = program.command('reassign').description('moves replicas of partitions to other brokers, after plans in Kafka’s format');
  const load = () => import('./commands/reassign.ts');
  reassign
    .command('plan')
    .requiredOption('--topics <name,…>', 'whose partitions', value.names)
    .requiredOption('--brokers <id,…>', 'where they are to be', value.brokerIds)
    .description('prints a plan that moves as little as it can, over racks, and what it moves on stderr; changes nothing')
    .addHelpText(
      'after',
      examples(
        'flotilla reassign plan --topics orders --brokers 1,2,4 > plan.json',
        'flotilla reassign plan --topics a,b --brokers 4,5,6 --json',
      ),
    )
    .action((options) => choose(async (session) => (await load()).planMoves(session, options)));
  reassign
    .command('apply')
    .argument('<file>', 'a plan, as `plan` or Kafka’s kafka-reassign-partitions prints it; -: standard input')
    .description('checks all of a plan, prints the plan that goes back, and begins')
    .option('--wait', 'ends when all are there')
    .addHelpText(
      'after',
      examples(
        'flotilla reassign apply plan.json > back.json',
        'flotilla reassign apply --wait plan.json',
        'flotilla reassign apply back.json',
      ),
    )
    .action((file, options) => choose(async (session) => (await load()).applyPlan(session, file, options)));
  reassign
    .command('status')
    .description('what is under way, and how far')
    .addHelpText('after', examples('flotilla reassign status', "flotilla reassign status --json | jq '.[].newcomers[].share'"))
    .action(() => choose(async (session) => (await load()).showStatus(session)));
  reassign
    .command('cancel')
    .argument('[what...]', 'TOPIC/PARTITION …, or the file of a plan')
    .description('takes back what is under way, at every stage: the partitions stay on the brokers that hold them')
    .option('--all', 'everything that moves')
    .addHelpText(
      'after',
      examples('flotilla reassign cancel orders/0 orders/3', 'flotilla reassign cancel plan.json', 'flotilla reassign cancel --all'),
    )
    .action((what, options) => choose(async (session) => (await load()).cancelMoves(session, what, options)));
  reassign
    .command('throttle')
    .addArgument(program.createArgument('[bytes]', 'a second, such as 50MiB').argParser(value.byteRate))
    .description('how much each broker sends to replicas that catch up, all together, so that moves leave room for producers')
    .option('--off', 'no throttle any more')
    .addHelpText('after', examples('flotilla reassign throttle 50MiB', 'flotilla reassign throttle --off'))
    .action((bytes, options) => choose(async (session) => (await import('./commands/throttle.ts')).throttle(session, bytes, options)));
}

function defineLeader(program: Command, choose: Choose): void {
  const leader = program.command('leader').description('who leads a partition');
  const load = () => import('./commands/leader.ts');
  leader
    .command('transfer')
    .addArgument(program.createArgument('<partition>', 'TOPIC/PARTITION').argParser(value.raftGroup))
    .requiredOption('--to <id>', 'a broker that holds a replica', value.integer(1, 2 ** 31 - 1))
    .description('has another replica of a partition lead it')
    .addHelpText('after', examples('flotilla leader transfer orders/0 --to 2'))
    .action((name, options) => choose(async (session) => (await load()).transferLeader(session, name, options)));
  leader
    .command('elect')
    .argument('[partitions...]', 'TOPIC/PARTITION …')
    .requiredOption('--preferred', 'the first of the partition’s replicas')
    .option('--all', 'of all partitions')
    .description('hands partitions back to the leaders that they should have')
    .addHelpText('after', examples('flotilla leader elect --preferred --all', 'flotilla leader elect --preferred orders/0 orders/1'))
    .action((names, options) => choose(async (session) => (await load()).electPreferred(session, names, options)));
}

function definePartition(program: Command, choose: Choose): void {
  program
    .command('partition')
    .description('a single partition')
    .command('recover')
    .argument('[partitions...]', 'TOPIC/PARTITION …')
    .description('has partitions go on from one replica when the majority of the others is gone for good; shows what is known, and asks')
    .option('--accept-data-loss', 'what only the missing replicas had is lost; without this it shows, and changes nothing')
    .option('--all-offline', 'all partitions that can’t elect a leader with the replicas that are there')
    .option('--from <broker>', 'whose replica goes on, instead of the best one', value.integer(1, 2 ** 31 - 1))
    .option('--dry-run', 'shows what it would do, and changes nothing')
    .option('--yes', 'asks nothing, for scripts')
    .option('--force', 'also where a majority of the replicas is there')
    .addHelpText(
      'after',
      examples(
        'flotilla partition recover orders/0 --dry-run',
        'flotilla partition recover orders/0 --accept-data-loss',
        'flotilla partition recover --all-offline --accept-data-loss --yes --json',
      ),
    )
    .action((names, options) =>
      choose(async (session) => (await import('./commands/partition.ts')).recoverPartitions(session, names, options)),
    );
}

function defineCompletion(program: Command, choose: Choose): void {
  program
    .command('completion')
    .description('prints the completion script of a shell')
    .addArgument(program.createArgument('<shell>').choices(['bash', 'zsh', 'fish']))
    .addHelpText(
      'after',
      examples(
        'source <(flotilla completion bash)',
        'flotilla completion zsh > ~/.zfunc/_flotilla       # with fpath+=~/.zfunc',
        'flotilla completion fish > ~/.config/fish/completions/flotilla.fish',
      ),
    )
    .action((shell) => choose(async (session) => (await import('./commands/completion.ts')).completion(session, shell, program)));
}

/** The commands about consumer groups, their arguments and options: part of program.ts's tree. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { type Choose, examples } from './choose.ts';
import * as value from './options.ts';

const topics = () => new Option('--topic <topic[/n]>', 'only this topic or partition; may be repeated').argParser(value.topicOrPartition);

export function defineGroup(program: Command, choose: Choose): void {
  const group = program.command('group').description('consumer groups: who consumes what, how far they are, and where they go on');
  const load = () => import('../commands/group.ts');
  group
    .command('list')
    .description('all groups')
    .addHelpText('after', examples('flotilla group list', 'flotilla group list --json | jq \'.[] | select(.state == "empty").group\''))
    .action(() => choose(async (session) => (await load()).listGroups(session)));
  group
    .command('describe')
    .argument('<group>')
    .description('members, who has which partition, what is committed, and how far that is behind the end')
    .addHelpText(
      'after',
      examples('flotilla group describe billing', "flotilla group describe billing --json | jq '[.partitions[].lag] | add'"),
    )
    .action((name) => choose(async (session) => (await load()).describeGroup(session, name)));
  group
    .command('offsets')
    .argument('<group>')
    .description('prints the committed offsets as TOPIC,PARTITION,OFFSET, as `reset --file` takes them')
    .addOption(topics())
    .option('--delete', 'forgets them instead')
    .addHelpText(
      'after',
      examples('flotilla group offsets billing > offsets.csv', 'flotilla group offsets billing --topic old-orders --delete'),
    )
    .action((name, options) => choose(async (session) => (await load()).showOffsets(session, name, options)));
  group
    .command('reset')
    .argument('<group>')
    .description('sets committed offsets: of all partitions that have one, or of those of --topic')
    .addOption(new Option('--to <where>', 'beginning, end, an offset, or @TIME').argParser((text) => value.startingPoint(text)))
    .addOption(new Option('--shift <n>', 'so many offsets on, or back with a minus').argParser(shift))
    .option('--file <file>', 'lines of TOPIC,PARTITION,OFFSET; -: standard input')
    .addOption(topics())
    .option('--dry-run', 'shows what it would do, changes nothing')
    .option('--evict', 'also while the group has members: they begin anew from there')
    .addHelpText(
      'after',
      examples(
        'flotilla group reset billing --to beginning --dry-run',
        'flotilla group reset billing --to @-2h --topic orders',
        'flotilla group reset billing --shift -100 --topic orders/0',
        'flotilla group reset billing --file offsets.csv',
      ),
    )
    .action((name, options) => choose(async (session) => (await load()).resetGroup(session, name, options)));
  group
    .command('delete')
    .argument('<groups...>')
    .description('deletes groups without members, with their offsets')
    .addHelpText('after', examples('flotilla group delete billing'))
    .action((names) => choose(async (session) => (await load()).deleteGroups(session, names)));
}

function shift(text: string): number {
  if (/^[+-]?\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Give a whole number, such as -100.');
}

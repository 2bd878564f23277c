/** Defines the `schedule` commands for program.ts. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { durationUnits, numberOf } from '../../base/quantity.ts';
import { MISSED_TICKS } from '../../contracts/schedules.ts';
import { type Choose, examples } from './choose.ts';
import * as value from './options.ts';

const load = () => import('../commands/schedule.ts');

/** Each command's name, its description and its examples. */
const STORING_COMMANDS = [
  [
    'set',
    'Creates or replaces a schedule, and makes you its owner',
    "flotilla schedule set jobs report --cron '30 2 * * *' --time-zone Europe/Berlin --value report",
    'flotilla schedule set jobs sweep --every 15m --value sweep',
  ],
  ['create', 'Creates a schedule, and fails if it exists', 'flotilla schedule create jobs cleanup --every 1h --value cleanup'],
  ['edit', 'Changes the given options of a schedule, and keeps the rest', "flotilla schedule edit jobs report --cron '0 3 * * *'"],
] as const;

export function defineSchedule(program: Command, choose: Choose): void {
  const schedule = program.command('schedule').description('Manages schedules, which send a record to a topic at set times');
  const named = (name: string) => schedule.command(name).argument('<topic>', 'Topic name').argument('<name>', 'Name of the schedule');
  for (const [verb, description, ...shown] of STORING_COMMANDS) {
    named(verb)
      .description(description)
      .option('--cron <expression>', 'Five fields in quotes, six with the seconds first, or a name such as @daily')
      .addOption(new Option('--every <time>', 'Interval, such as 30s, 15m or 1d').argParser(interval).conflicts('cron'))
      .option('--time-zone <name>', 'IANA name, such as Europe/Berlin (default for a new schedule: UTC)')
      .addOption(
        new Option('--missed <which>', 'Which ticks are sent if they are over a minute late (default for a new schedule: latest)').choices(
          MISSED_TICKS,
        ),
      )
      .option('--record-key <text>', "The record's key")
      .addOption(new Option('--value <text>', "The record's value").makeOptionMandatory(verb !== 'edit'))
      .option('--header <name=value>', 'A header of the record; can be repeated', value.header)
      .addHelpText('after', examples(...shown))
      .action((topic, name, options) => choose(async (session) => (await load()).storeSchedule(session, verb, topic, name, options)));
  }
  schedule
    .command('list')
    .argument('[topic]', 'Lists only the schedules of this topic')
    .description('Lists schedules, with their next ticks and their problems')
    .addHelpText('after', examples('flotilla schedule list', 'flotilla schedule list jobs'))
    .action((topic) => choose(async (session) => (await load()).listSchedules(session, topic)));
  named('describe')
    .description('Shows a schedule and its record')
    .addHelpText('after', examples('flotilla schedule describe jobs report'))
    .action((topic, name) => choose(async (session) => (await load()).describeSchedule(session, topic, name)));
  for (const [change, description] of [
    ['pause', 'Pauses a schedule'],
    ['resume', 'Lets a schedule continue with its next tick'],
    ['delete', 'Deletes a schedule. The records that it has sent stay'],
  ] as const) {
    named(change)
      .description(description)
      .addHelpText('after', examples(`flotilla schedule ${change} jobs report`))
      .action((topic, name) => choose(async (session) => (await load()).changeSchedule(session, change, topic, name)));
  }
  named('owner')
    .argument('[user]', 'The new owner (default: you)')
    .description('Gives a schedule a new owner, with whose rights it sends')
    .addHelpText('after', examples('flotilla schedule owner jobs report billing'))
    .action((topic, name, user) => choose(async (session) => (await load()).setOwner(session, topic, name, user)));
}

function interval(text: string): number {
  // Require a unit, because a bare number could mean seconds or milliseconds.
  const ms = /[a-z]\s*$/i.test(text) ? numberOf(text, durationUnits) : Number.NaN;
  if (ms > 0) return Math.round(ms);
  throw new InvalidArgumentError('Give a number with a unit, such as 30s, 15m or 1d.');
}

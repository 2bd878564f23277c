/** Defines the `streams` commands for program.ts. */
import type { Command } from 'commander';
import { type Choose, examples } from './choose.ts';
import * as value from './options.ts';

export function defineStreams(program: Command, choose: Choose): void {
  const streams = program.command('streams').description('Lists, describes and resets streams applications');
  const name = () => program.createArgument('<application>', 'Application name').argParser(value.filled);
  const load = () => import('../commands/streams.ts');
  streams
    .command('list')
    .description('Lists the applications, with their instances, rates and lag')
    .addHelpText('after', examples('flotilla streams list'))
    .action(() => choose(async (session) => (await load()).list(session)));
  streams
    .command('describe')
    .addArgument(name())
    .description('Shows the topology of an application, and the rate, lag, stream time and restore of each task')
    .addHelpText('after', examples('flotilla streams describe shipping', 'flotilla streams describe shipping --json | jq .lag'))
    .action((application) => choose(async (session) => (await load()).describe(session, application)));
  streams
    .command('reset')
    .addArgument(name())
    .description('Deletes the state and the offsets of a stopped application, so that it begins again. Its outputs stay')
    .option('--dry-run', 'Shows the topics that would be deleted, and changes nothing')
    .option('--yes', 'Skips the confirmation prompt, for scripts')
    .addHelpText('after', examples('flotilla streams reset shipping --dry-run', 'flotilla streams reset shipping --yes'))
    .action((application, options) => choose(async (session) => (await load()).reset(session, application, options)));
}

/** Defines `worker` and the `connect` commands for program.ts. */
import type { Command } from 'commander';
import { type Choose, examples } from './choose.ts';
import * as value from './options.ts';

export function defineWorker(program: Command, choose: Choose): void {
  program
    .command('worker')
    .description('Runs connectors, and serves Kafka Connect’s REST API. All workers of a cluster share the tasks')
    .argument('[file]', 'YAML file with the worker’s keys, or Kafka’s connect-distributed.properties')
    .option('--config <file>', 'Another way to give the file')
    .option('--set <key=value>', 'Overrides a configuration key; can be repeated', value.assignment)
    .addHelpText(
      'after',
      examples(
        'flotilla worker --bootstrap broker-1:7101',
        'flotilla worker connect-distributed.properties --profile production',
        'flotilla worker --set listeners=http://:8083 --set flotilla.connect.file.roots=/var/exports',
      ),
    )
    .action((file, options) =>
      choose(async (session) => (await import('../commands/worker.ts')).worker(session, { ...options, config: file ?? options.config })),
    );
}

export function defineConnect(program: Command, choose: Choose): void {
  const connect = program.command('connect').description('Manages connectors, which move data between topics and other systems');
  definePlugins(connect, choose);
}

function definePlugins(connect: Command, choose: Choose): void {
  const load = () => import('../commands/connect-plugins.ts');
  const command = (name: string) =>
    connect
      .command(name)
      .option('--plugin-path <dir,…>', 'Plugin directories (FLOTILLA_PLUGIN_PATH; default: ~/.local/share/flotilla/plugins)', value.filled)
      .option('--config <file>', 'A worker’s configuration file, for its plugin.path');
  command('plugins')
    .description('Lists the connectors on this machine, with their licence, their guarantee, and whether each is installed')
    .option('--all', 'Also lists converters, transforms and predicates')
    .addHelpText('after', examples('flotilla connect plugins', 'flotilla connect plugins --all --config worker.yaml'))
    .action((options) => choose(async (session) => (await load()).listPlugins(session, options)));
  command('install')
    .argument('<name>', 'A connector from `connect plugins`, or an npm package as NAME or NAME@VERSION')
    .description('Installs a connector’s client library, or an npm package with plugins, on this machine. Running workers find it')
    .addHelpText('after', examples('flotilla connect install jdbc', 'flotilla connect install @example/flotilla-pager@1.2.0'))
    .action((name, options) => choose(async (session) => (await load()).installPlugin(session, name, options)));
}

/** Defines the `schema` commands for program.ts. */
import { type Command, Option } from 'commander';
import { type Choose, examples } from './choose.ts';
import * as value from './options.ts';
import { LEVELS, number, reference, TYPES, version, versionOrFile } from './schema-values.ts';

const load = () => import('../commands/schema.ts');

export function defineSchema(program: Command, choose: Choose): void {
  const schema = program
    .command('schema')
    .description('Manages the schema registry. The subjects of a topic are TOPIC-value and TOPIC-key');
  defineReading(schema, choose);
  defineChanging(schema, choose);
}

function defineReading(schema: Command, choose: Choose): void {
  schema
    .command('list')
    .argument('[subject]', 'Subject whose versions to list', value.filled)
    .description('Lists all subjects with their latest versions, or the versions of one subject')
    .option('--deleted', 'Includes soft-deleted subjects and versions')
    .addHelpText('after', examples('flotilla schema list', 'flotilla schema list orders-value --deleted --json'))
    .action((subject, options) => choose(async (session) => (await load()).listSchemas(session, subject, options)));
  schema
    .command('get')
    .argument('[subject]', 'Subject of the schema; omit it if you give --id', value.filled)
    .description('Prints a schema')
    .option('--version <n>', 'Version to print (default: latest)', version)
    .option('--id <n>', 'Schema id, as stored in records', number)
    .addHelpText('after', examples('flotilla schema get orders-value --version 2 > order.avsc', 'flotilla schema get --id 7 --json'))
    .action((subject, options) => choose(async (session) => (await load()).getSchema(session, subject, options)));
  withFile(schema.command('check'))
    .description('Checks whether `register` would accept a schema. If not, lists every incompatibility and exits with 1')
    .option('--version <n>', 'Compares only with this version', version)
    .addHelpText('after', examples('flotilla schema check orders-value order.avsc'))
    .action((subject, file, options) => choose(async (session) => (await load()).checkSchema(session, subject, file, options)));
  schema
    .command('diff')
    .argument('<subject>', 'Subject, such as orders-value', value.filled)
    .argument('[old]', 'Version or file (default: the version before the latest)', versionOrFile)
    .argument('[new]', 'Version or file (default: latest). A single file is compared with the latest version', versionOrFile)
    .description('Shows the lines that differ between two schemas, and whether each can read data written with the other')
    .addOption(references())
    .addOption(includePaths())
    .addHelpText(
      'after',
      examples(
        'flotilla schema diff orders-value',
        'flotilla schema diff orders-value 1 3',
        'flotilla schema diff orders-value order.avsc',
      ),
    )
    .action((subject, first, second, options) =>
      choose(async (session) => (await import('../commands/schema-diff.ts')).diffSchemas(session, subject, [first, second], options)),
    );
}

function defineChanging(schema: Command, choose: Choose): void {
  withFile(schema.command('register'))
    .description('Adds a version to a subject, unless the subject already has that schema. Registers the files that it uses first')
    .addHelpText(
      'after',
      examples(
        'flotilla schema register orders-value order.avsc',
        'flotilla schema register orders-value shop/order.proto --include-path vendor/proto',
        'flotilla schema register orders-value order.proto --reference shop/money.proto=money:1',
        'flotilla schema register orders-value - --type json < order.txt',
      ),
    )
    .action((subject, file, options) => choose(async (session) => (await load()).registerSchema(session, subject, file, options)));
  schema
    .command('delete')
    .argument('<subject>', 'Subject, such as orders-value', value.filled)
    .description('Soft-deletes a subject or one of its versions. Records that use its schemas stay readable')
    .option('--version <n>', 'Deletes only this version', version)
    .option('--permanent', 'Permanently removes what was soft-deleted. Records that use those schemas may become unreadable')
    .addHelpText('after', examples('flotilla schema delete orders-value --version 2', 'flotilla schema delete orders-value --permanent'))
    .action((subject, options) => choose(async (session) => (await load()).deleteSchema(session, subject, options)));
  schema
    .command('compatibility')
    .argument('[subject]', 'Subject; omit it for the default level of all subjects', value.filled)
    .description('Prints or sets the compatibility level')
    .addOption(
      new Option('--set <level>', 'Compatibility level that new versions must meet')
        .choices(LEVELS)
        .argParser((text) => value.word(LEVELS)(text.replace('-', '_'))),
    )
    .addOption(new Option('--unset', 'Reverts to the default level').conflicts('set'))
    .addHelpText('after', examples('flotilla schema compatibility', 'flotilla schema compatibility orders-value --set full_transitive'))
    .action((subject, options) => choose(async (session) => (await load()).compatibility(session, subject, options)));
}

function withFile(command: Command): Command {
  const type = new Option('--type <type>', 'Schema type (default: from the file extension, .avsc, .json or .proto)');
  return command
    .argument('<subject>', 'Subject, such as orders-value', value.filled)
    .argument('<file>', 'Schema file, or - for stdin')
    .addOption(type.choices(TYPES).argParser(value.word(TYPES, { proto: 'protobuf', jsonschema: 'json', 'json-schema': 'json' })))
    .addOption(references())
    .addOption(includePaths())
    .option('--normalize', 'Treats schemas that differ only in order or spelling as the same');
}

function references(): Option {
  return new Option('--reference <name=subject[:version]>', 'Registered schema that the file refers to; can be repeated').argParser(
    reference,
  );
}

export function includePaths(): Option {
  const description = 'Directory to search first for Protobuf imports and Avro types; can be repeated';
  return new Option('-I, --include-path <directory>', description).argParser(value.each);
}

/** The commands about users, ACLs, quotas and profiles: part of program.ts's tree. */
import type { Command } from 'commander';
import { type Choose, examples } from './choose.ts';
import { filled } from './options.ts';

export function defineUser(program: Command, choose: Choose): void {
  const user = program.command('user').description('users who log in with a password');
  const load = () => import('../commands/user.ts');
  user
    .command('list')
    .description('all users')
    .addHelpText('after', examples('flotilla user list', "flotilla user list --json | jq -r '.[].name'"))
    .action(() => choose(async (session) => (await load()).listUsers(session)));
  user
    .command('add')
    .argument('<name>', 'with or without User:', filled)
    .description('adds a user; without a password it makes a random one, and shows it once')
    .option('--password-stdin', 'reads the new password from standard input')
    .option('--new-password-file <file>', 'holds the new password; --password-file is for your own login', filled)
    .option('--replace', 'gives a user that exists a new password')
    .addHelpText(
      'after',
      examples(
        'flotilla user add alice > alice.password',
        'flotilla user add alice --new-password-file secret.txt',
        'flotilla user add alice --replace --password-stdin',
      ),
    )
    .action((name, options) => choose(async (session) => (await load()).addUser(session, name, options)));
  user
    .command('remove')
    .argument('<name>', 'with or without User:', filled)
    .description('removes a user and ends its connections; its ACLs and quotas stay')
    .addHelpText('after', examples('flotilla user remove alice'))
    .action((name) => choose(async (session) => (await load()).removeUser(session, name)));
  user
    .command('whoami')
    .description('who the cluster takes you for')
    .addHelpText('after', examples('flotilla user whoami', 'flotilla --profile prod user whoami --json'))
    .action(() => choose(async (session) => (await load()).whoAmI(session)));
}

const RESOURCE = "topic:NAME, topic:'PREFIX*', group:NAME, cluster, transactional-id:NAME, delegation-token:ID or user:NAME";
const OPERATIONS =
  'producer, consumer, or with commas: read, write, create, delete, alter, describe, describe-configs, alter-configs, all, …';

export function defineAcl(program: Command, choose: Choose): void {
  const acl = program.command('acl').description('who may do what');
  const load = () => import('../commands/acl.ts');
  const rules = (name: string) =>
    acl
      .command(name)
      .argument('<user>', "with or without User:; '*' is everybody", filled)
      .argument('<operations>', OPERATIONS)
      .argument('<resources...>', RESOURCE)
      .option('--deny', 'a rule that denies; it wins over every rule that allows')
      .option('--host <address>', 'only for calls from this IP address or CIDR range', filled);
  acl
    .command('list')
    .argument('[resource]', 'only the rules that apply to it')
    .option('--for-user <name>', 'only the rules that apply to this user', filled)
    .description('the rules')
    .addHelpText('after', examples('flotilla acl list', 'flotilla acl list topic:orders', 'flotilla acl list --for-user alice --json'))
    .action((resource, options) => choose(async (session) => (await load()).listAcls(session, resource, options)));
  rules('add')
    .description('adds a rule for each operation on each resource')
    .addHelpText(
      'after',
      examples(
        'flotilla acl add alice producer topic:orders',
        "flotilla acl add bob consumer topic:'orders-*' group:billing",
        'flotilla acl add bob read,write topic:salaries --deny',
      ),
    )
    .action((user, operations, resources, options) =>
      choose(async (session) => (await load()).addAcls(session, { ...options, user, operations, resources })),
    );
  rules('remove')
    .description('removes the rules that `add` makes of the same words')
    .addHelpText('after', examples('flotilla acl remove alice producer topic:orders', 'flotilla acl remove bob read topic:salaries --deny'))
    .action((user, operations, resources, options) =>
      choose(async (session) => (await load()).removeAcls(session, { ...options, user, operations, resources })),
    );
  acl
    .command('check')
    .argument('<user>', 'with or without User:', filled)
    .argument('<operation>', 'such as read or write')
    .argument('<resource>', 'such as topic:orders')
    .option('--host <address>', 'the IP address that the user calls from; default: yours', filled)
    .description('says yes (exit code 0) or no (1), and which rule decided')
    .addHelpText('after', examples('flotilla acl check alice write topic:orders', 'flotilla acl check bob alter cluster --json'))
    .action((user, operation, resource, options) =>
      choose(async (session) => (await load()).checkAccess(session, { ...options, user, operation, resource })),
    );
}

export function defineQuota(program: Command, choose: Choose): void {
  const quota = program.command('quota').description('limits for users, clients and addresses; each counts on every broker by itself');
  const load = () => import('../commands/quota.ts');
  const command = (name: string) =>
    quota
      .command(name)
      .option('--for-user <name>', 'of this user; --user is your own login', filled)
      .option('--for-client <id>', 'of this client id; may go with a user', filled)
      .option('--ip <address>', 'of this IP address', filled)
      .option('--default-user', 'of each user who has none of its own')
      .option('--default-client', 'of each client id that has none of its own')
      .option('--default-ip', 'of each address that has none of its own');
  command('list')
    .description('all quotas, or those that the flags name')
    .addHelpText('after', examples('flotilla quota list', 'flotilla quota list --for-user alice --json'))
    .action((options) => choose(async (session) => (await load()).listQuotas(session, options)));
  command('add')
    .argument(
      '<key=value...>',
      'producer_byte_rate, consumer_byte_rate, request_percentage, controller_mutation_rate or connection_creation_rate',
    )
    .description('sets quotas; the other keys stay as they are')
    .addHelpText(
      'after',
      examples(
        'flotilla quota add --for-user alice producer_byte_rate=10MB',
        'flotilla quota add --default-user consumer_byte_rate=50MiB request_percentage=25',
        'flotilla quota add --ip 10.0.0.7 connection_creation_rate=20',
      ),
    )
    .action((values, options) => choose(async (session) => (await load()).addQuotas(session, values, options)));
  command('remove')
    .argument('[keys...]', 'default: all')
    .description('removes quotas')
    .addHelpText('after', examples('flotilla quota remove --for-user alice producer_byte_rate', 'flotilla quota remove --default-user'))
    .action((keys, options) => choose(async (session) => (await load()).removeQuotas(session, keys, options)));
}

export function defineProfile(program: Command, choose: Choose): void {
  const profile = program.command('profile').description('addresses, certificates and logins under a name, for --profile');
  const load = () => import('../commands/profile.ts');
  profile
    .command('add')
    .argument('<name>')
    .description('keeps --bootstrap, --ca, --user and the other flags of `flotilla --help`, or their variables, under a name')
    .option('--from <file>', 'takes them from a YAML file that holds one profile', filled)
    .option('--password-stdin', 'reads the password from standard input, and keeps it in a file that only you can read')
    .option('--replace', 'replaces a profile of that name')
    .addHelpText(
      'after',
      examples(
        'flotilla profile add prod --bootstrap broker-1:9400 --ca ca.pem --user alice --password-stdin',
        'flotilla profile add prod --from admin.yaml',
        'flotilla --profile prod topic list',
      ),
    )
    .action((name, options) => choose(async (session) => (await load()).addProfile(session, name, options)));
  profile
    .command('list')
    .description('all profiles')
    .addHelpText('after', examples('flotilla profile list', 'flotilla profile list --json'))
    .action(() => choose(async (session) => (await load()).listProfiles(session)));
  profile
    .command('show')
    .argument('[name]', 'default: the one that --profile or FLOTILLA_PROFILE names')
    .description('what a profile holds; never a secret')
    .addHelpText('after', examples('flotilla profile show prod', 'flotilla profile show prod --json'))
    .action((name) => choose(async (session) => (await load()).showProfile(session, name)));
  profile
    .command('remove')
    .argument('<name>')
    .description('removes a profile, and the password file that `add` made for it')
    .addHelpText('after', examples('flotilla profile remove prod'))
    .action((name) => choose(async (session) => (await load()).removeProfile(session, name)));
}

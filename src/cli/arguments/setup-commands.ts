/** `flotilla security`, its arguments and options: part of program.ts's tree. */
import { type Command, Option } from 'commander';
import { type Choose, examples } from './choose.ts';
import { certificateNames, hosts, kubernetesName, plainUserName } from './host-options.ts';
import * as value from './options.ts';

const DIRECTORY = 'flotilla-security';
const days = () => new Option('--days <n>', 'how long the certificates last').argParser(value.integer(1, 3650)).default(365);

export function defineSecuritySetup(program: Command, choose: Choose): void {
  const security = program.command('security').description('makes the certificates, secrets and configuration of a secure cluster');
  security.hook('preAction', (_, command) => refuseAccessOptions(program, command));
  defineInit(security, choose);
  defineIssue(security, choose);
}

/** These commands connect to nothing. Whoever gives them `--ca` or `--user` expects an effect, and must not get none. */
function refuseAccessOptions(program: Command, command: Command): void {
  const own = ['--json', ...command.options.map(({ long }) => long)];
  const given = program.options.find(
    (option) => program.getOptionValueSource(option.attributeName()) === 'cli' && !own.includes(option.long),
  );
  if (given !== undefined)
    command.error(`error: ${given.long} is for commands that connect to a cluster, and security ${command.name()} only writes files.`);
}

function defineInit(security: Command, choose: Choose): void {
  security
    .command('init')
    .description('makes an authority, certificates, an administrator, and the configuration of brokers and clients')
    .argument('[directory]', 'where the files go; none is overwritten', DIRECTORY)
    .option('--hosts <host[:port],…>', 'where brokers 1, 2, … reach each other (default: three on 127.0.0.1)', hosts)
    .option('--port <port>', 'of a host without one; a host that is repeated gets the next', value.integer(1, 65_500), 7101)
    .option('--connect <host[:port],…>', 'where clients connect, if not at --hosts', hosts)
    .option('--names <name,…>', 'more names and addresses for the certificates; {id} is the id of the broker', certificateNames)
    .option('--admin <name>', 'the first user, who may do everything', plainUserName, 'admin')
    .option('--password-file <file>', 'writes the password there, and does not show it')
    .addOption(days())
    .option('--broker-dir <path>', 'where a broker will find its folder (default: here, or /etc/flotilla on other machines)')
    .option('--data-dir <path>', 'its log.dirs (default: here, or /var/lib/flotilla on other machines)')
    .option('--client-dir <path>', 'where clients will find their folder (default: here)')
    .addOption(
      new Option('--kubernetes <namespace>', 'makes a Secret for the Helm chart in place of folders for brokers')
        .argParser(kubernetesName)
        .conflicts(['hosts', 'port', 'brokerDir', 'dataDir']),
    )
    .option('--release <name>', 'with --kubernetes: the name of the Helm release (default: flotilla)', kubernetesName)
    .option('--if-missing', 'a directory that is complete already is no error')
    .addHelpText(
      'after',
      examples(
        'flotilla security init                        # three brokers on this machine',
        'flotilla security init prod --hosts a.example.com,b.example.com,c.example.com',
        'flotilla security init --kubernetes default',
      ),
    )
    .action((directory, options, command: Command) => {
      // The program has an option of that name too, and takes the value wherever it stands.
      const { passwordFile } = command.optsWithGlobals();
      choose(async (session) => (await import('../security/init.ts')).init(session, directory, { ...options, passwordFile }));
    });
}

function defineIssue(security: Command, choose: Choose): void {
  const brokers = (text: string) => (text.toLowerCase() === 'all' ? 'all' : value.brokerIds(text));
  security
    .command('issue')
    .description('renews the certificates of brokers, or makes one for a new broker or a client, with the authority of `security init`')
    .argument('[directory]', 'what `security init` made', DIRECTORY)
    .option('--broker <id,…|all>', 'the brokers that get a new key and certificate', brokers)
    .option('--host <host[:port]>', 'where a new broker is reached; it also gets its configuration', hosts)
    .option('--names <name,…>', 'names and addresses to add to the certificates', certificateNames)
    .addOption(
      new Option('--client <name>', 'a certificate that logs in as User:CN=NAME')
        .argParser(plainUserName)
        .conflicts(['broker', 'host', 'names']),
    )
    .addOption(days())
    .addHelpText(
      'after',
      examples(
        'flotilla security issue prod --broker all     # running brokers take the new files up',
        'flotilla security issue prod --broker 4 --host d.example.com',
        'flotilla security issue prod --client billing',
      ),
    )
    .action((directory, options) => choose(async (session) => (await import('../security/issue.ts')).issue(session, directory, options)));
}

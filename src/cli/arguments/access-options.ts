/** The flags of every command that say how to reach a cluster and log in. `access/sources.ts` adds variables and profiles to them. */
import { type Command, Option } from 'commander';
import * as value from './options.ts';

export function defineAccessOptions(program: Command): void {
  program
    .option('--bootstrap <host:port,…>', `brokers to ask first (FLOTILLA_BOOTSTRAP; default: ${value.DEFAULT_BOOTSTRAP})`, value.bootstrap)
    .option('--profile <name>', 'address and login from `flotilla profile`, or from a YAML file (FLOTILLA_PROFILE)', value.filled)
    .option('--tls', 'connects with TLS (FLOTILLA_TLS)')
    .option('--ca <file>', 'the authority to trust, as PEM; implies --tls (FLOTILLA_CA)', value.filled)
    .option('--cert <file>', 'the certificate to show, as PEM; implies --tls (FLOTILLA_CERT)', value.filled)
    .option('--key <file>', 'the private key of --cert (FLOTILLA_KEY)', value.filled)
    .option('--user <name>', 'logs in as this user (FLOTILLA_USER)', value.filled)
    .option(
      '--password-file <file>',
      'holds the password (FLOTILLA_PASSWORD_FILE, FLOTILLA_PASSWORD); default: it is asked for',
      value.filled,
    )
    .option('--token-file <file>', 'holds an OAuth token to log in with (FLOTILLA_TOKEN_FILE, FLOTILLA_TOKEN)', value.filled)
    .option('--allow-plaintext', 'sends the password or token to other machines without TLS')
    .option('--client-id <name>', 'the name that quotas and the audit log see (FLOTILLA_CLIENT_ID)', value.filled);
  refuseSecret(program, 'password', 'Give --password-file FILE, set FLOTILLA_PASSWORD, or leave it out to be asked.');
  refuseSecret(program, 'token', 'Give --token-file FILE, or set FLOTILLA_TOKEN.');
}

/** The flag is defined because the message for an unknown one would repeat the secret. */
function refuseSecret(program: Command, what: string, instead: string): void {
  program.addOption(new Option(`--${what} [secret]`).hideHelp());
  program.on(`option:${what}`, () => program.error(`error: other users of this machine can see a ${what} in a command line. ${instead}`));
}

/** Which flag to add when a cluster does not let a command in. */
import { FlotillaError } from '../../base/errors.ts';
import type { Access } from './access.ts';

/** Undefined: the error has nothing to do with TLS, logins or rights. */
export function adviceFor(error: unknown, { tls, sasl, doubt }: Access): string | undefined {
  if (!(error instanceof FlotillaError)) return undefined;
  if (error.message.includes('sasl.allowPlaintext')) return 'On the command line, these are --tls (or --ca FILE) and --allow-plaintext.';
  if (error.code.endsWith('_AUTHORIZATION_FAILED')) {
    return '`flotilla user whoami` shows who you are. --user or --profile logs in as somebody else.';
  }
  const hasToken = sasl !== undefined && 'token' in sasl;
  switch (error.code) {
    case 'SSL_HANDSHAKE_FAILED':
      return tlsAdvice(tls);
    case 'UNSUPPORTED_SASL_MECHANISM':
      return hasToken ? 'Log in with --user NAME and --password-file FILE.' : 'Log in with --token-file FILE.';
    case 'SASL_AUTHENTICATION_FAILED':
      if (sasl === undefined) return 'Add --user NAME with --password-file FILE, or --token-file FILE, or --profile NAME.';
      return hasToken
        ? 'Check the token of --token-file or FLOTILLA_TOKEN, or log in with --user NAME.'
        : (doubt ?? 'Check --user, and --password-file or FLOTILLA_PASSWORD.');
    default:
      return undefined;
  }
}

function tlsAdvice(tls: Access['tls']): string {
  if (tls === undefined) return 'Add --tls, or --ca FILE if the cluster has an authority of its own.';
  const authority =
    tls.ca === undefined ? 'Add --ca FILE if the cluster has an authority of its own.' : 'Check --ca, and the host in --bootstrap.';
  const certificate = tls.cert === undefined ? 'Add --cert FILE and --key FILE if it asks for a certificate.' : 'Check --cert and --key.';
  return `${authority} ${certificate} A port without TLS takes none of these flags.`;
}

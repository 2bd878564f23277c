/** Principals: who somebody proved to be, written as in Kafka, `Type:name`. */

/** Whoever comes in on a listener that asks for no login. */
export const ANONYMOUS = 'User:ANONYMOUS';

/** A broker of this cluster. It has every right and no quota. No login gives this principal, since all logins give the type `User`. */
export const BROKER = 'Broker:cluster';

export function userPrincipal(name: string): string {
  return `User:${name}`;
}

/** The part after the type. */
export function principalName(principal: string): string {
  return principal.slice(principal.indexOf(':') + 1);
}

/** Whether the text has the form `Type:name`. */
export function isPrincipal(text: string): boolean {
  return /^[^:]+:./s.test(text);
}

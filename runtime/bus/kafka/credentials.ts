/** Reads the credentials that the settings name, from files and variables, into the form that the client needs. */
import { neverEmpty } from '#native/authorities.ts';
import { readSecretText } from '#native/secret-text.ts';
import { shownVariable } from '#proto/secret-file.ts';
import type { SaslSettings, TlsSettings } from './access.ts';
import type { Sasl, Tls } from './settings.ts';

/** Calls `read` once now, so that a missing file fails at startup. The returned function reads again on every call. */
const atEachUse = <T>(read: () => T): (() => T) => {
  read();
  return read;
};

const textIn = (setting: string, file: string | undefined): (() => string | undefined) =>
  atEachUse(() => (file === undefined ? undefined : readSecretText(setting, file)));

/** `at` is the path of the parent setting, for use in error messages. */
export const tlsOf = (at: string, tls: TlsSettings | undefined): Tls | undefined => {
  if (tls === undefined) return undefined;
  const { servername } = tls;
  const [ca, cert, key] = (['ca', 'cert', 'key'] as const).map((one) =>
    textIn(`${at}.tls.${one}`, tls[one]),
  );
  return {
    ...(servername === undefined ? {} : { servername }),
    get ca() {
      return neverEmpty(ca!());
    },
    get cert() {
      return cert!();
    },
    get key() {
      return key!();
    },
  };
};

/** The password comes from a file or a variable, never from the topology. */
export const saslOf = (
  at: string,
  sasl: SaslSettings | undefined,
  env: NodeJS.ProcessEnv,
): Sasl | undefined => {
  if (sasl === undefined) return undefined;
  const { mechanism, username, passwordFile, passwordEnv } = sasl;
  const read = atEachUse((): string => {
    const password =
      passwordFile === undefined
        ? (env[passwordEnv] ?? '')
        : readSecretText(`${at}.sasl.passwordFile`, passwordFile).split('\n', 1)[0]!;
    if (password !== '') return password;
    const where =
      passwordFile === undefined
        ? `the variable ${shownVariable(passwordEnv)} is`
        : `${passwordFile} is`;
    throw new Error(`${at}.sasl: ${where} empty; give the password of ${username} there`);
  });
  return {
    mechanism,
    username,
    get password() {
      return read();
    },
  };
};

import { userInfo } from 'node:os';

const userName = (): string => {
  try {
    return userInfo().username;
  } catch {
    // Containers often run under a user id that has no entry in passwd.
    return `uid ${process.geteuid?.()}`;
  }
};

/** Identifies the operator: the original user under sudo, with the client's address under ssh. */
export const operatorName = (): string => {
  const { SUDO_USER: sudo, SSH_CONNECTION: ssh } = process.env;
  const name = sudo ?? userName();
  return ssh === undefined ? name : `${name} from ${ssh.split(' ')[0]}`;
};

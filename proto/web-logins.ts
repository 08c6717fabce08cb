/** Special values of a packet's hash fields (flow-batch.ts) that describe logins. */

/** This bit of a request's clientHash is set if the credentials are in a header instead of a form. */
export const LOGIN_IN_HEADER = 0x01;

/** The clientHash of a request whose credentials cannot be compared with earlier ones. */
export const UNKNOWN_LOGIN = LOGIN_IN_HEADER;

/** The clientHash of an SMB login without a password. */
export const EMPTY_LOGIN = 0x02;

/**
 * The clientHash of a request whose headers are not seen to end, or of a Digest login at a camera. It may have new credentials, the same
 * as before, or none, so its refusal does not count towards a drop.
 */
export const UNSEEN_LOGIN = 0x02 | LOGIN_IN_HEADER;

/** Whether a request's clientHash stands for particular credentials. */
export const isKnownLogin = (hash: number): boolean => hash > UNSEEN_LOGIN;

/** The nameHash of an HTTP response that redirects to a login page. */
export const SENT_TO_LOGIN = 1;

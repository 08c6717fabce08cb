/**
 * Recognises web requests for which a 404 is normal: crawlers and link checkers follow old links, pages have lost their images, and
 * package managers try one repository after the other. A vulnerability scanner requests short names and sends no referrer.
 */

const AGENT = /\r\nUser-Agent: ?([^\r]{1,240})/i;
/** Matches `(compatible; Somebot/2.1; +http://...)`. Agents that identify as scanners are excluded by SCANNERS. */
const CRAWLER = /(?:bot|spider|crawler|slurp)\b[^\r]{0,60}https?:\/\//i;
const CHECKS = /link ?(?:check|sleuth)|checklink|seo spider|uptime|pingdom|statuscake/i;
/** HTTP libraries of applications, whose APIs often answer 404 for a missing entry. */
const APPLICATIONS = /^(?:okhttp|axios|Apache-HttpClient|Dalvik|\S{1,60} CFNetwork)\//i;
/** Scanners request images too, so none of the exemptions applies to them. */
const SCANNERS = /nmap|nikto|masscan|zgrab/i;
const STORES =
  /^(?:Debian APT|Apache-Maven|Gradle|pip|npm|yarn|pnpm|Bundler|Composer|cargo|NuGet|libdnf|urlgrabber|docker|containerd|git|rclone|aws-cli|aws-sdk|Boto3|MinIO)\b/i;
/** A package or its metadata, deep in the folders of a repository. */
const PACKAGE =
  /^\w{3,4} (?:\/[^/? ]+){4,}\.(?:pom|jar|aar|module|sha1|sha256|md5|asc|xz|bz2|deb|rpm|whl|nupkg|gem|crate|tgz)(?:\?[^ ]*)? HTTP/;

/** Build caches and package stores name objects by a content hash, and most lookups miss. */
const HASHED = /^(?:GET|HEAD) [^? ]{0,400}[/:](?=[a-z]{0,31}\d)[a-z\d]{28,128}(?:\.\w{1,12})?[? ]/;

/** WebDAV, S3 and Go module clients routinely check whether a file exists, for instance before they write it. */
const OF_STORE = /^PROPFIND |^GET [^ ]{1,400}\/@(?:v\/|latest )|\r\nAuthorization: AWS4-/;

/** Assets that are embedded in a page. */
const ON_A_PAGE =
  /^(?:GET|HEAD) [^? ]{1,400}\.(?:jpe?g|png|gif|ico|svg|webp|css|js|map|woff2?|ttf|mp[34])[? ]/i;

const REFERER = /\r\nReferer: ?http/i;
/** A script in a browser calls its application. When the session has expired, dozens of such calls fail at once. */
const BY_SCRIPT = [/\r\nAccept: ?(?:\*\/\*\r|application\/json)/i, /\r\nAccept-Language:/i];

const comesFromPage = (request: string, agent: string): boolean =>
  REFERER.test(request) &&
  (agent.startsWith('Wget/') || BY_SCRIPT.every((header) => header.test(request)));

/** Whether a 404 for this request is no evidence against the client. */
export const mayBeGone = (request: string): boolean => {
  const [, agent = ''] = AGENT.exec(request) ?? [];
  if (SCANNERS.test(agent)) return false;
  if ([ON_A_PAGE, PACKAGE, HASHED, OF_STORE].some((kind) => kind.test(request))) return true;
  if (comesFromPage(request, agent)) return true;
  return [CRAWLER, CHECKS, STORES, APPLICATIONS].some((kind) => kind.test(agent));
};

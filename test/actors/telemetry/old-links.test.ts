/** Tells requests for missing pages that are harmless, such as outdated links, from those of a vulnerability scanner. */
import { expect, test } from 'vitest';
import { mayBeGone } from '#actors/telemetry/capture/old-links.ts';

const asked = (path: string, agent = 'Mozilla/5.0 (Windows NT 10.0; rv:91.0) Firefox/91.0') =>
  `GET ${path} HTTP/1.1\r\nHost: a.example\r\nUser-Agent: ${agent}\r\n\r\n`;

const BROWSER = 'Mozilla/5.0 (X11; Linux x86_64) Chrome/120.0.0.0';
const FROM_PAGE = '\r\nReferer: http://a.example/';

test.each([
  asked('/api/orders/list', `${BROWSER}\r\nAccept: */*${FROM_PAGE}\r\nAccept-Language: en`),
  asked('/blog/old-post', `Wget/1.21.3${FROM_PAGE}`),
  asked('/tools.git/info/refs?service=git-upload-pack', 'git/2.39.5'),
  asked('/2016/old-news', 'Mozilla/5.0 (compatible; Somebot/2.1; +http://some.example/bot.html)'),
  asked('/simple/left-pad/', 'pip/21.0 {"ci":null}'),
  asked('/releases/org/some/thing/1.2/thing-1.2.pom'),
  asked('/ubuntu/dists/focal/main/i18n/Translation-de.xz'),
  asked('/d2019spfou0f0j60mqvji09hnhic1dmrs', 'ccache/4.7.5'),
  asked('/w2kuac4hrpxsotaquwusnmr2646vsvot.narinfo'),
  asked('/._budget.txt').replace('GET', 'PROPFIND'),
  asked('/github.com/some/@v/list', 'Go-http-client/1.1'),
  asked('/bucket/budget.txt', 'rclone/v1.60\r\nAuthorization: AWS4-HMAC-SHA256 Credential=a'),
  asked('/media/blue-chair.jpg'),
  asked('/static/js/menu.js.map?v=3'),
])('may be gone: %j', (request) => {
  expect(mayBeGone(request)).toBe(true);
});

test.each([
  asked('/phpmyadmin/index.php'),
  asked('/backup.tar.gz'),
  asked('/admin'),
  asked('/admin', 'Wget/1.21.3'),
  asked('/admin', `${BROWSER}\r\nAccept: */*${FROM_PAGE}`),
  asked('/admin', `${BROWSER}\r\nAccept: text/html,*/*${FROM_PAGE}\r\nAccept-Language: en`),
  asked('/administratorpanelloginformbackup.php'),
  asked('/.env', 'curl/7.68.0'),
  asked(
    '/admin',
    'Mozilla/5.0 (compatible; Nmap Scripting Engine; https://nmap.org/book/nse.html)',
  ),
])('a search: %j', (request) => {
  expect(mayBeGone(request)).toBe(false);
});

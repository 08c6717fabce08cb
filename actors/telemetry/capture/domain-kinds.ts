/**
 * Domains whose lookup is a sign: services that return the caller's public address, dynamic DNS, and file drops without accounts.
 * Each has ordinary users, and malware likes them too.
 */
import { DOMAIN_LETTERS, QUESTION } from '#proto/flow-batch.ts';

const OWN_ADDRESS = `
  ipify.org ip-api.com icanhazip.com ifconfig.me ipinfo.io wtfismyip.com whatismyip.com
  whatismyipaddress.com myexternalip.com ident.me ipecho.net freegeoip.app freegeoip.net
  geoplugin.net ipwho.is myip.com ip-addr.es ipwhois.app ifconfig.co ip.sb my-ip.io seeip.org
  curlmyip.com iplogger.org myip.dnsomatic.com ipv4bot.whatismyipaddress.com eth0.me l2.io
  db-ip.com dyndns.org dyndns.com whatismyip.akamai.com trackip.net extreme-ip-lookup.com
  showmyipaddress.com
`;
const ANYBODYS = `
  ddns.net duckdns.org hopto.org zapto.org sytes.net myftp.biz myftp.org no-ip.biz no-ip.org
  no-ip.info noip.me servebeer.com servehttp.com redirectme.net dynu.net dynu.com ddnsfree.com
  accesscam.org camdvr.org freeddns.org mywire.org 3utilities.com bounceme.net gotdns.ch
  serveftp.com serveblog.net serveminecraft.net publicvm.com linkpc.net kozow.com theworkpc.com
  gleeze.com ooguy.com chickenkiller.com mooo.com 3322.org f3322.net f3322.org 8866.org 2288.org
  vicp.net changeip.org dyndns.org dyndns.biz dyndns.info dyndns-ip.com homeip.net dnsalias.com
  ydns.eu ngrok.io ngrok-free.app portmap.io portmap.host playit.gg serveo.net localto.net
  trycloudflare.com loca.lt con-ip.com strangled.net webhop.me myvnc.com
`;
const DROP_PLACES = `
  mega.nz mega.co.nz mega.io wetransfer.com sendspace.com mediafire.com pcloud.com ufile.io
  put.io easyupload.io sendgb.com pastebin.com paste.ee hastebin.com ghostbin.com rentry.co
  telegram.org discord.com discordapp.com webhook.site requestbin.net pipedream.net
`;

/** File drops that work from a single shell command, without an account. */
const NAMELESS_PLACES = `
  transfer.sh file.io gofile.io anonfiles.com bayfiles.com catbox.moe temp.sh 0x0.st oshi.at
  filebin.net pixeldrain.com bashupload.com keep.sh uguu.se tmpfiles.org
  anonymfile.com anonfile.com dropmefiles.com qaz.im privatlab.com termbin.com
`;
/** Mining pools for coins that need no special hardware. */
const MINES = `
  minexmr.com supportxmr.com nanopool.org moneroocean.stream hashvault.pro 2miners.com xmrpool.eu
  c3pool.com c3pool.org herominers.com unmineable.com monerohash.com crypto-pool.fr xmr.pt
  minergate.com dwarfpool.com nicehash.com f2pool.com ethermine.org kryptex.network skypool.org
  monerop.com xmrfast.com hashrate.to zergpool.com prohashing.com zpool.ca xmrpool.net
  moneropool.com minemonero.pro gntl.co.uk woolypooly.com flexpool.io
`;

/**
 * Vendors whose software calls home periodically: operating systems, browsers, antivirus, device management and remote support. Chat
 * and storage services to which anyone can upload are excluded.
 */
const MAKERS = `
  microsoft.com windowsupdate.com windows.com windows.net live.com office.com office365.com msn.com
  msftncsi.com msftconnecttest.com skype.com apple.com icloud.com mzstatic.com google.com
  googleapis.com gstatic.com mozilla.com mozilla.org mozilla.net firefox.com brave.com opera.com
  adobe.com adobe.io ubuntu.com canonical.com snapcraft.io debian.org fedoraproject.org redhat.com
  cloudsink.net crowdstrike.com sentinelone.net sentinelone.com sophos.com sophosxl.net eset.com
  kaspersky.com kaspersky-labs.com avast.com avcdn.net avg.com avira.com bitdefender.com
  bitdefender.net mcafee.com trellix.com symantec.com norton.com broadcom.com trendmicro.com
  malwarebytes.com mwbsys.com cylance.com carbonblack.io paloaltonetworks.com fortinet.com
  fortinet.net f-secure.com withsecure.com webroot.com pandasecurity.com cybereason.net
  watchguard.com checkpoint.com zscaler.net zscaler.com opendns.com duosecurity.com okta.com
  huntress.io rapid7.com qualys.com tenable.com nessus.org absolute.com jamfcloud.com kandji.io
  citrix.com vmware.com teamviewer.com anydesk.com splashtop.com logmein.com gotomeeting.com
  logitech.com lenovo.com dell.com hp.com nvidia.com intel.com samsung.com sonos.com amazon.com
  amazonalexa.com steampowered.com epicgames.com spotify.com zoom.us webex.com grammarly.com
  datadoghq.com datadoghq.eu newrelic.com nr-data.net splunkcloud.com elastic.co tailscale.com
  tailscale.io atera.com ninjarmm.com n-able.com synology.com qnap.com ui.com meraki.com
  googleapis.cn teamviewer.cn malwarebytes.org crowdstrike.mil microsoft.com.cn microsoft.com.au
  microsoft.co.uk trendmicro.co.jp trendmicro.com.cn trendmicro.com.tw trendmicro.com.au
  kaspersky.co.uk kaspersky.co.jp kaspersky.com.br kaspersky.com.cn bitdefender.de bitdefender.fr
  bitdefender.ro bitdefender.co.uk logitech.com.cn
`;

const wordsIn = (text: string): readonly string[] => text.trim().split(/\s+/);

/** Packs the first twelve characters of a domain into the two numbers that a record stores (DOMAIN_LETTERS). */
const packedOf = (domain: string): readonly [head: number, tail: number] => {
  const part = (from: number): number => {
    let number = 0;
    for (let i = from; i < from + 6; i += 1) {
      const digit = i < domain.length ? DOMAIN_LETTERS.indexOf(domain[i]!) + 1 : 0;
      number = number * (DOMAIN_LETTERS.length + 1) + digit;
    }
    return number;
  };
  return [part(0), part(6)];
};

const KINDS = new Map<number, Map<number, number>>();
for (const [domains, bit] of [
  [OWN_ADDRESS, QUESTION.ownAddress],
  [ANYBODYS, QUESTION.anybodys],
  [DROP_PLACES, QUESTION.dropPlace],
  [NAMELESS_PLACES, QUESTION.dropPlace | QUESTION.anybodys],
  [MINES, QUESTION.mine],
  [MAKERS, QUESTION.maker],
] as const) {
  for (const domain of wordsIn(domains)) {
    const [head, tail] = packedOf(domain);
    const tails = KINDS.get(head) ?? new Map<number, number>();
    tails.set(tail, (tails.get(tail) ?? 0) | bit);
    KINDS.set(head, tails);
  }
}

/** The bits of QUESTION for the first twelve characters of a domain; 0 for nearly all. `maker` needs `confirmedKind`. */
export const kindOfDomain = (head: number, tail: number): number => KINDS.get(head)?.get(tail) ?? 0;

const MAKER_DOMAINS: ReadonlySet<string> = new Set(wordsIn(MAKERS));

/**
 * Anybody can register a domain that begins like a vendor's, so `maker` stays only if the whole domain matches. The other bits excuse
 * nothing, and also cover a service's mirrors under other endings.
 */
export const confirmedKind = (kind: number, domain: string): number =>
  MAKER_DOMAINS.has(domain) ? kind : kind & ~QUESTION.maker;

export const kindOfName = (domain: string): number =>
  confirmedKind(kindOfDomain(...packedOf(domain)), domain);

#include "services/bridge/http/mail_client.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <cstdlib>
#include <deque>

#include "bus/ports/lanes.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/strings.h"
#include "services/bridge/http/smtp_transcript.h"
#include "services/common/net/http/name_lookup.h"

namespace kubus::bridge {
namespace {

constexpr long kMailConnectSeconds = 10, kMailSeconds = 60;
constexpr size_t kMaxMailServers = 4;
// libcurl would try only the strongest mechanism, which may need a Kerberos ticket or a password
// that the server stores in plain text. The session has TLS, so the simple ones come first.
constexpr std::array kMechanisms{"PLAIN",         "LOGIN",       "CRAM-MD5", "DIGEST-MD5",
                                 "SCRAM-SHA-256", "SCRAM-SHA-1", "NTLM"};

// libcurl is loaded at its first use. All components are one program, whose start its many
// libraries would slow down, and an upgrade installs no packages on a machine.
struct Curl {
  template <class Function>
  Function* find(const char* name) const {
    return reinterpret_cast<Function*>(dlsym(handle, name));
  }

  void* handle = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
  decltype(curl_easy_init)* init = find<decltype(curl_easy_init)>("curl_easy_init");
  decltype(curl_easy_setopt)* set = find<decltype(curl_easy_setopt)>("curl_easy_setopt");
  decltype(curl_easy_perform)* perform = find<decltype(curl_easy_perform)>("curl_easy_perform");
  decltype(curl_easy_getinfo)* info = find<decltype(curl_easy_getinfo)>("curl_easy_getinfo");
  decltype(curl_easy_strerror)* explain = find<decltype(curl_easy_strerror)>("curl_easy_strerror");
  decltype(curl_easy_cleanup)* cleanup = find<decltype(curl_easy_cleanup)>("curl_easy_cleanup");
};

// A list in libcurl's form, which owns its texts.
class CurlList {
 public:
  explicit CurlList(std::vector<std::string> texts) : texts_(std::move(texts)) {
    for (auto text = texts_.rbegin(); text != texts_.rend(); ++text)
      nodes_.push_front({text->data(), get()});
  }
  curl_slist* get() { return nodes_.empty() ? nullptr : &nodes_.front(); }

 private:
  std::vector<std::string> texts_;
  std::deque<curl_slist> nodes_;
};

// An address that the Network permits.
struct MailServer {
  std::string address, port;
  std::optional<http::Proxy> proxy;
};

// What a client shares with its jobs, which can outlive it.
struct Mailer {
  Curl curl;
  MailAccount account;
  std::atomic<bool> ended = false;
  // The last one that worked, because servers ban clients for failed logins. Only jobs use it.
  std::string mechanism = kMechanisms.front();
};

std::string host_and_port(const std::string& host, const std::string& port) {
  return host.find(':') == host.npos ? host + ":" + port : fmt::format("[{}]:{}", host, port);
}

size_t read_mail(char* into, size_t size, size_t count, void* rest) {
  auto* text = static_cast<std::string_view*>(rest);
  const size_t copied = text->copy(into, size * count);
  text->remove_prefix(copied);
  return copied;
}

int aborts_mail(void* mailer, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<Mailer*>(mailer)->ended ? 1 : 0;
}

int trace_mail(CURL*, curl_infotype type, char* data, size_t size, void* transcript) {
  if (type == CURLINFO_HEADER_OUT)
    static_cast<SmtpTranscript*>(transcript)->add_command({data, size});
  if (type == CURLINFO_HEADER_IN) static_cast<SmtpTranscript*>(transcript)->add_reply({data, size});
  return 0;
}

void set_account(Mailer& mailer, const std::string& mechanism, CURL* easy) {
  const auto set = mailer.curl.set;
  MailAccount& account = mailer.account;
  set(easy, CURLOPT_USE_SSL, static_cast<long>(CURLUSESSL_ALL));
  set(easy, CURLOPT_MAIL_FROM, account.from.c_str());
  if (!account.username.empty()) {
    set(easy, CURLOPT_USERNAME, account.username.c_str());
    set(easy, CURLOPT_PASSWORD, account.password.c_str());
    set(easy, CURLOPT_LOGIN_OPTIONS, ("AUTH=" + mechanism).c_str());
  }
  // Unlike OpenSSL, libcurl doesn't read these variables, which the archive's launcher sets.
  if (const char* file = std::getenv("SSL_CERT_FILE")) set(easy, CURLOPT_CAINFO, file);
  if (const char* folder = std::getenv("SSL_CERT_DIR")) set(easy, CURLOPT_CAPATH, folder);
  if (account.ca_pem.empty()) return;
  curl_blob authorities{account.ca_pem.data(), account.ca_pem.size(), CURL_BLOB_COPY};
  set(easy, CURLOPT_CAINFO_BLOB, &authorities);
  set(easy, CURLOPT_CAPATH, nullptr);
}

struct MailSession {
  CURLcode result = CURLE_OK;
  long last_reply = 0;
  SmtpTranscript transcript;

  // libcurl reports a mechanism that it lacks as a malformed URL.
  bool failed_at_login() const {
    return result == CURLE_LOGIN_DENIED || result == CURLE_AUTH_ERROR ||
           result == CURLE_URL_MALFORMAT;
  }
};

// Blocks.
MailSession run_session(Mailer& mailer, const HttpPost& mail, const MailServer& server,
                        const std::string& mechanism) {
  const Curl& curl = mailer.curl;
  std::vector<std::string> mailboxes;
  for (const size_t index : mail.recipients) mailboxes.push_back(mailer.account.to.at(index));
  CurlList recipients(std::move(mailboxes));
  MailSession session;
  CurlList pinned({"::" + host_and_port(server.address, server.port)});
  CurlList login({"Proxy-Authorization: " + server.proxy.value_or(http::Proxy()).authorization});
  std::string_view rest = mail.message.body;
  std::unique_ptr<CURL, decltype(curl.cleanup)> handle(curl.init(), curl.cleanup);
  CURL* easy = handle.get();
  // The path is the name in EHLO. Servers refuse one without a dot, as many machines have.
  const std::string& from = mailer.account.from;
  const std::string url =
      fmt::format("{}://{}/{}", mail.url.tls ? "smtps" : "smtp",
                  host_and_port(mail.url.host, mail.url.port), from.substr(from.find('@') + 1));
  const std::string proxy =
      server.proxy ? host_and_port(server.proxy->host, server.proxy->port) : "";
  set_account(mailer, mechanism, easy);
  curl.set(easy, CURLOPT_URL, url.c_str());
  curl.set(easy, CURLOPT_CONNECT_TO, pinned.get());
  curl.set(easy, CURLOPT_PROXY, proxy.c_str());
  curl.set(easy, CURLOPT_NOPROXY, "");
  curl.set(easy, CURLOPT_HTTPPROXYTUNNEL, 1L);
  curl.set(easy, CURLOPT_PROXYHEADER, login.get());
  curl.set(easy, CURLOPT_MAIL_RCPT, recipients.get());
  curl.set(easy, CURLOPT_MAIL_RCPT_ALLLOWFAILS, 1L);
  curl.set(easy, CURLOPT_UPLOAD, 1L);
  curl.set(easy, CURLOPT_READFUNCTION, read_mail);
  curl.set(easy, CURLOPT_READDATA, &rest);
  curl.set(easy, CURLOPT_NOSIGNAL, 1L);
  curl.set(easy, CURLOPT_CONNECTTIMEOUT, kMailConnectSeconds);
  curl.set(easy, CURLOPT_TIMEOUT, kMailSeconds);
  curl.set(easy, CURLOPT_NOPROGRESS, 0L);
  curl.set(easy, CURLOPT_XFERINFOFUNCTION, aborts_mail);
  curl.set(easy, CURLOPT_XFERINFODATA, &mailer);
  curl.set(easy, CURLOPT_DEBUGFUNCTION, trace_mail);
  curl.set(easy, CURLOPT_DEBUGDATA, &session.transcript);
  curl.set(easy, CURLOPT_VERBOSE, 1L);
  session.result = curl.perform(easy);
  curl.info(easy, CURLINFO_RESPONSE_CODE, &session.last_reply);
  handle.reset();  // its QUIT still writes to the transcript
  return session;
}

// Blocks. After a failed login, tries the other mechanisms that the server offers.
MailSession run_with_any_login(Mailer& mailer, const HttpPost& mail, const MailServer& server) {
  MailSession first = run_session(mailer, mail, server, mailer.mechanism);
  if (!first.failed_at_login()) return first;
  for (const char* mechanism : kMechanisms) {
    if (mechanism == mailer.mechanism || !first.transcript.mechanisms.contains(to_lower(mechanism)))
      continue;
    MailSession next = run_session(mailer, mail, server, mechanism);
    if (next.failed_at_login()) {
      first.last_reply = std::max(first.last_reply, next.last_reply);
      continue;
    }
    mailer.mechanism = mechanism;
    return next;
  }
  return first;
}

// Blocks. Returns kUnavailable if another address may do better. The message has none of the
// server's words, which could quote credentials.
Result<ClientAnswer> send_mail(Mailer& mailer, const HttpPost& mail, const MailServer& server) {
  const auto [result, answer, transcript] = run_with_any_login(mailer, mail, server);
  const std::vector<int>& replies = transcript.recipient_replies;
  const bool accepts_nobody =
      std::ranges::none_of(replies, [](int reply) { return reply / 100 == 2; });
  const bool is_judged = result == CURLE_OK || transcript.content_reply >= 400 || accepts_nobody;
  if (is_judged && replies.size() == mail.recipients.size()) {
    ClientAnswer out{.status = transcript.content_reply};
    for (size_t i = 0; i < replies.size(); ++i)
      out.recipient_replies[mail.recipients[i]] = replies[i];
    return out;
  }
  std::string why = mailer.curl.explain(result);
  if (result == CURLE_USE_SSL_FAILED) why = "the server offers no STARTTLS";
  if (result == CURLE_PEER_FAILED_VERIFICATION)
    why = "the server's certificate isn't trusted or has another name; see --ca-file";
  if (result == CURLE_SEND_ERROR && answer != 0)
    why = "the server refuses the sender or a recipient, or needs a login";
  if (answer >= 400) why += fmt::format(" ({})", answer);
  const bool unreached = result == CURLE_COULDNT_CONNECT || result == CURLE_OPERATION_TIMEDOUT;
  return Error(unreached ? Code::kUnavailable : Code::kInvalid, "the e-mail wasn't sent: " + why);
}

class MailClient final : public HttpClient {
 public:
  MailClient(boost::asio::io_context& loop, bus::Ports ports, const Network& network,
             std::shared_ptr<Mailer> mailer, http::Proxies proxies, std::string ns)
      : loop_(loop),
        workers_(ports.workers),
        lane_(bus::hanging_lane(ports.random.uuid())),
        network_(network),
        mailer_(std::move(mailer)),
        proxies_(std::move(proxies)),
        ns_(std::move(ns)) {}
  ~MailClient() override { mailer_->ended = true; }

  void post(HttpPost mail, Done done) override {
    const Network::Endpoint named{mail.url.host, mail.url.port};
    const size_t turn = turn_++;
    const auto service = network_.find_service(named, turn);
    if (!service)
      return boost::asio::post(loop_, lifetime_.bind([service, done] { done(service.error()); }));
    const Network::Endpoint endpoint = service->value_or(named);
    auto resolved = [this, mail, done, turn,
                     port = endpoint.port](const http::NameLookup::Found& found) {
      lookups_.erase(turn);
      auto servers = permitted({mail.url.host, port}, found);
      if (!servers) return done(servers.error());
      send(mail, *std::move(servers), done);
    };
    lookups_.try_emplace(turn, loop_, endpoint.host, resolved);
  }

 private:
  Result<std::vector<MailServer>> permitted(const Network::Endpoint& named,
                                            const http::NameLookup::Found& found) const {
    std::vector<MailServer> out;
    Error refusal(Code::kUnavailable, fmt::format("can't resolve {}", named.host));
    for (const auto& address : found.addresses) {
      MailServer server{address.to_string(), named.port, {}};
      Status allowed = network_.permits(server.address);
      if (allowed) allowed = network_.permits_from(ns_, {server.address, server.port});
      if (!allowed) {
        refusal = allowed.error();
        continue;
      }
      if (!network_.is_local(server.address)) {
        auto proxy = proxies_.choose({true, named.host, server.address, server.port});
        if (!proxy) return proxy.error();
        server.proxy = *proxy;
      }
      if (out.size() < kMaxMailServers) out.push_back(std::move(server));
    }
    if (out.empty()) return refusal;
    return out;
  }

  // Even libcurl's multi interface blocks while it waits for the server to accept an e-mail.
  void send(HttpPost mail, std::vector<MailServer> servers, Done done) {
    auto sent = std::make_shared<Result<ClientAnswer>>(ClientAnswer());
    auto job = [sent, mailer = mailer_, mail = std::move(mail), servers = std::move(servers)] {
      for (const MailServer& server : servers) {
        *sent = send_mail(*mailer, mail, server);
        if (*sent || sent->error().code != Code::kUnavailable) return;
      }
    };
    workers_.run(lane_, job, lifetime_.bind([sent, done = std::move(done)] { done(*sent); }));
  }

  boost::asio::io_context& loop_;
  bus::Workers& workers_;
  std::string lane_;  // its own, so that a silent server delays no other Subscription
  const Network& network_;
  std::shared_ptr<Mailer> mailer_;
  http::Proxies proxies_;
  std::string ns_;                              // of the Subscription
  std::map<size_t, http::NameLookup> lookups_;  // by turn
  size_t turn_ = 0;                             // among the endpoints of a Service
  Lifetime lifetime_;
};

}  // namespace

Result<std::unique_ptr<HttpClient>> make_mail_client(boost::asio::io_context& loop,
                                                     bus::Ports ports, const Network& network,
                                                     MailAccount account, http::Proxies proxies,
                                                     std::string ns) {
  auto mailer = std::make_shared<Mailer>();
  if (mailer->curl.handle == nullptr) {
    return Error(
        Code::kInvalid,
        "e-mail needs libcurl; install the package libcurl4 on the control plane's machines");
  }
  mailer->account = std::move(account);
  return std::unique_ptr<HttpClient>(std::make_unique<MailClient>(
      loop, ports, network, std::move(mailer), std::move(proxies), std::move(ns)));
}

}  // namespace kubus::bridge

#include "services/common/net/http/download.h"

#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/beast/ssl.hpp>
#include <charconv>
#include <optional>

#include "schemas/lib/base/ip.h"
#include "services/common/host/pki/chains.h"
#include "services/common/net/http/name_lookup.h"
#include "services/common/net/messages/answer_parser.h"

namespace kubus::http {

namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using tcp = asio::ip::tcp;
using boost::system::error_code;
using Authority = DownloadOptions::Authority;

constexpr size_t kPieceBytes = 64 << 10;
constexpr size_t kMaxIdleConnections = 8;

Result<ClientRequest> request_to(const std::string& server, const char* method,
                                 const std::string& target, const Headers& headers,
                                 std::string body) {
  size_t colon = server.rfind(':');
  uint16_t port = 0;
  error_code code;
  auto address = asio::ip::make_address(server.substr(0, colon), code);
  const char* end = server.data() + server.size();
  bool valid = !code && colon != std::string::npos &&
               std::from_chars(server.data() + colon + 1, end, port).ptr == end && port > 0;
  if (!valid) return Error(Code::kBadRequest, "\"" + server + "\" isn't ADDRESS:PORT");
  Headers all{{"Host", server}, {"Connection", "close"}};
  all.insert(all.end(), headers.begin(), headers.end());
  return ClientRequest{true,
                       address.to_string(),
                       std::to_string(port),
                       {method, target, std::move(all), std::move(body)}};
}

// Returns whether the only fault is an unknown authority that `trusts` accepts.
bool accept_authority(X509_STORE_CTX* chain,
                      const std::function<bool(const std::string&)>& trusts) {
  if (!trusts || X509_STORE_CTX_get_error(chain) != X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN)
    return false;
  std::unique_ptr<BIO, decltype(&BIO_free_all)> pem(BIO_new(BIO_s_mem()), BIO_free_all);
  PEM_write_bio_X509(pem.get(), X509_STORE_CTX_get_current_cert(chain));
  char* data = nullptr;
  long size = BIO_get_mem_data(pem.get(), &data);
  if (!trusts(std::string(data, static_cast<size_t>(size)))) return false;
  X509_STORE_CTX_set_error(chain, X509_V_OK);
  return true;
}

// They take almost 1 MB, and a process can have a client for each Subscription, so clients share
// them. Returns null if they can't be read.
std::shared_ptr<X509_STORE> system_authorities(bool reread) {
  thread_local std::shared_ptr<X509_STORE> shared;
  if (shared && !reread) return shared;
  shared.reset(X509_STORE_new(), X509_STORE_free);
  if (shared && X509_STORE_set_default_paths(shared.get()) != 1) shared.reset();
  return shared;
}

struct ClientConnection {
  ClientConnection(asio::io_context& loop, asio::ssl::context& tls, std::string to)
      : server(std::move(to)), stream(loop, tls) {}
  std::string server;
  beast::ssl_stream<beast::tcp_stream> stream;  // plain HTTP uses its lower layer
  std::optional<tcp::endpoint> behind_proxy;  // the server's address, if the socket's is a proxy's
};

// The request for a connection through a proxy.
struct ProxyCall {
  Proxy proxy;
  std::vector<tcp::endpoint> servers;  // the first is being tried
  std::string target, request;
};

class Transfer;

}  // namespace

struct Downloader::Impl {
  Impl(asio::io_context& l, DownloadOptions o)
      : loop(l), options(std::move(o)), tls(asio::ssl::context::tls_client) {}

  Status set_tls() {
    error_code code;
    auto failed = [&](const std::string& file) {
      return Error(Code::kUnavailable, file + ": " + code.message());
    };
    asio::ssl::context fresh(asio::ssl::context::tls_client);
    bool verifies = options.authority != Authority::kAny;
    if (!verifies && options.certificate_pem.empty()) return {};  // a new context verifies nothing
    SSL_CTX_set_min_proto_version(fresh.native_handle(), TLS1_2_VERSION);
    if (options.authority == Authority::kSystem) {
      std::shared_ptr<X509_STORE> store = system_authorities(options.rereads_files);
      if (!store) return Error(Code::kUnavailable, "can't read the system's authorities");
      SSL_CTX_set1_cert_store(fresh.native_handle(), store.get());
    }
    if (!options.ca_pem.empty() &&
        fresh.add_certificate_authority(asio::buffer(options.ca_pem), code))
      return failed("the certificate of the authority");
    if (options.authority == Authority::kGiven && !options.trusts && options.ca_pem.empty() &&
        fresh.load_verify_file(options.ca_file, code))
      return failed(options.ca_file);
    if (options.authority == Authority::kGiven && !options.trusts)
      SSL_CTX_set_cert_verify_callback(fresh.native_handle(), pki::verify_with_bundle, nullptr);
    if (!options.certificate_file.empty()) {
      if (fresh.use_certificate_chain_file(options.certificate_file, code))
        return failed(options.certificate_file);
      if (fresh.use_private_key_file(options.key_file, asio::ssl::context::pem, code))
        return failed(options.key_file);
    }
    if (!options.certificate_pem.empty()) {
      if (fresh.use_certificate_chain(asio::buffer(options.certificate_pem), code))
        return failed("the client certificate");
      if (fresh.use_private_key(asio::buffer(options.key_pem), asio::ssl::context::pem, code))
        return failed("the client key");
    }
    if (verifies) fresh.set_verify_mode(asio::ssl::verify_peer, code);
    tls = std::move(fresh);
    return {};
  }

  // Keeps the previous files while they are being replaced.
  asio::ssl::context& current_tls() {
    if (options.rereads_files) (void)set_tls();
    return tls;
  }

  asio::io_context& loop;
  DownloadOptions options;
  asio::ssl::context tls;
  std::vector<std::shared_ptr<ClientConnection>> idle;
  std::vector<std::weak_ptr<Transfer>> fetches;
};

namespace {

// A request and its answer. Exists while an operation is pending or a Download refers to it.
class Transfer : public std::enable_shared_from_this<Transfer> {
 public:
  Transfer(std::shared_ptr<Downloader::Impl> owner, Downloader::Handlers handlers,
           size_t max_body = SIZE_MAX)
      : owner_(std::move(owner)),
        options_(owner_->options),
        handlers_(std::move(handlers)),
        wanted_(max_body),
        deadline_(owner_->loop) {}

  void start(Result<ClientRequest> request);
  void pause(bool on) {
    paused_ = on;
    if (!on && waiting_ && handlers_.end) read();
  }
  void drop() {
    handlers_ = {};
    lookup_.reset();
    deadline_.cancel();
    if (!connection_) return;
    error_code ignored;
    socket().socket().shutdown(tcp::socket::shutdown_both, ignored);
    socket().close();
  }

 private:
  // Returns a callback that continues with `next` unless the step failed or nobody waits any more.
  auto then(std::string step, void (Transfer::*next)()) {
    return [self = shared_from_this(), in_use = connection_, step = std::move(step), next](
               error_code code, auto&&...) {
      if (!self->handlers_.end) return;
      if (code) return self->fail(step, code);
      (self.get()->*next)();
    };
  }
  // Starts an operation on the stream that carries HTTP.
  void with_stream(auto operation) {
    request_.tls && !proxy_call_ ? operation(connection_->stream) : operation(socket());
  }
  beast::tcp_stream& socket() { return connection_->stream.next_layer(); }
  const std::string& dialled_host() const {
    return request_.via_host.empty() ? request_.host : request_.via_host;
  }
  std::string server() const {
    return request_.host + ":" + request_.port + (request_.tls ? "s " : " ") + request_.via_host;
  }
  void limit_silence() {
    if (!request_.timeout) socket().expires_after(options_.max_silence);
  }
  Status permits(const tcp::endpoint& endpoint) const {
    return options_.permits ? options_.permits(endpoint.address().to_string()) : Status();
  }
  void refuse(const Error& error);
  void connect();
  using Endpoints = std::vector<tcp::endpoint>;
  void resolve(const std::string& host, const std::string& port, std::string step,
               void (Transfer::*next)(Endpoints));
  void connect_to(Endpoints endpoints);
  Result<std::optional<Proxy>> proxy_for(const tcp::endpoint& endpoint) const;
  void find_proxy();
  void connect_to_proxy(Endpoints endpoints);
  void ask_proxy();
  void on_proxy_answer();
  void shake_hands();
  void send();
  void read_header();
  void receive();
  void read();
  void on_read(error_code code, size_t bytes);
  void fail(const std::string& step, const error_code& code);
  void finish(Status status);

  std::shared_ptr<Downloader::Impl> owner_;
  const DownloadOptions& options_;
  Downloader::Handlers handlers_;
  size_t wanted_;  // further bytes of the body
  std::optional<NameLookup> lookup_;
  asio::steady_timer deadline_;
  ClientRequest request_;
  std::shared_ptr<ClientConnection> connection_;
  std::unique_ptr<ProxyCall> proxy_call_;  // until the proxy has connected
  std::string message_;
  std::optional<AnswerParser> parser_;
  std::unique_ptr<char[]> piece_;
  bool reused_ = false;  // the connection was kept, and no byte of this answer has arrived
  bool paused_ = false, waiting_ = false;
};

// Ends with the error, from the loop.
void Transfer::refuse(const Error& error) {
  asio::post(owner_->loop, [self = shared_from_this(), error] {
    if (self->handlers_.end) self->finish(error);
  });
}

void Transfer::start(Result<ClientRequest> request) {
  if (!request) return refuse(request.error());
  request_ = *std::move(request);
  Headers headers;
  for (const auto& header : request_.message.headers) {
    if (!request_.repeats_headers)
      std::erase_if(headers, [&](const auto& h) { return beast::iequals(h.first, header.first); });
    headers.push_back(header);
  }
  RequestMessage& m = request_.message;
  message_ = request_head(m.method, m.target, headers, m.body.size());
  message_ += std::exchange(m.body, {});
  if (request_.timeout) {
    deadline_.expires_after(*request_.timeout);
    deadline_.async_wait([self = shared_from_this()](error_code code) {
      if (!code && self->handlers_.end) self->finish(Error(Code::kTimeout, "timed out"));
    });
  }
  auto& idle = owner_->idle;
  std::erase_if(idle, [to = server()](const auto& each) { return each->server != to; });
  if (idle.empty()) return connect();
  connection_ = std::move(idle.back());
  idle.pop_back();
  error_code closed;
  reused_ =
      permits(connection_->behind_proxy.value_or(socket().socket().remote_endpoint(closed))).ok();
  reused_ ? send() : connect();
}

void Transfer::connect() {
  reused_ = false;
  connection_ = std::make_shared<ClientConnection>(owner_->loop, owner_->current_tls(), server());
  error_code is_name;
  asio::ip::make_address(request_.host, is_name);
  // A proxy at `via_host` may choose the site by this name, even if no certificate is verified.
  if (is_name && (options_.authority != Authority::kAny || !request_.via_host.empty()))
    SSL_set_tlsext_host_name(connection_->stream.native_handle(), request_.host.c_str());
  resolve(dialled_host(), request_.port, options_.steps.resolve + " " + dialled_host(),
          &Transfer::connect_to);
}

void Transfer::resolve(const std::string& host, const std::string& port, std::string step,
                       void (Transfer::*next)(Endpoints)) {
  error_code is_name;
  auto address = asio::ip::make_address(host, is_name);
  auto number = static_cast<uint16_t>(std::strtoul(port.c_str(), nullptr, 10));
  if (!is_name) return (this->*next)({tcp::endpoint(address, number)});
  auto looked_up = [self = shared_from_this(), step = std::move(step), number,
                    next](const NameLookup::Found& found) {
    self->lookup_.reset();
    if (found.error) return self->fail(step, found.error);
    Endpoints endpoints;
    endpoints.reserve(found.addresses.size());
    for (const auto& each : found.addresses) endpoints.emplace_back(each, number);
    (self.get()->*next)(std::move(endpoints));
  };
  lookup_.emplace(owner_->loop, host, std::move(looked_up));
}

void Transfer::connect_to(Endpoints endpoints) {
  Status refusal;
  std::erase_if(endpoints, [&](const tcp::endpoint& endpoint) {
    Status s = permits(endpoint);
    if (!s) refusal = s;
    return !s;
  });
  if (endpoints.empty() && !refusal) return refuse(refusal.error());
  // The first address decides. Others that would take another way are left out.
  auto proxy = endpoints.empty() ? std::optional<Proxy>() : proxy_for(endpoints.front());
  if (!proxy) return refuse(proxy.error());
  std::erase_if(endpoints, [&](const tcp::endpoint& endpoint) {
    auto own = proxy_for(endpoint);
    return !own || own->has_value() != proxy->has_value();
  });
  if (proxy->has_value()) {
    proxy_call_ = std::make_unique<ProxyCall>();
    proxy_call_->proxy = **proxy;
    proxy_call_->servers = std::move(endpoints);
    return find_proxy();
  }
  limit_silence();
  socket().async_connect(endpoints, then(options_.steps.connect, &Transfer::shake_hands));
}

Result<std::optional<Proxy>> Transfer::proxy_for(const tcp::endpoint& endpoint) const {
  if (!options_.proxy_for) return std::optional<Proxy>();
  return options_.proxy_for(
      {request_.tls, dialled_host(), endpoint.address().to_string(), request_.port});
}

void Transfer::find_proxy() {
  const Proxy& proxy = proxy_call_->proxy;
  resolve(proxy.host, proxy.port, "resolving the proxy's name", &Transfer::connect_to_proxy);
}

void Transfer::connect_to_proxy(Endpoints endpoints) {
  limit_silence();
  socket().async_connect(endpoints, then("connecting to the proxy", &Transfer::ask_proxy));
}

void Transfer::ask_proxy() {
  ProxyCall& call = *proxy_call_;
  const tcp::endpoint& first = call.servers.front();
  call.target = ip::with_port(first.address().to_string(), first.port());
  Headers headers{{"Host", call.target}};
  if (!call.proxy.authorization.empty())
    headers.emplace_back("Proxy-Authorization", call.proxy.authorization);
  call.request = request_head("CONNECT", call.target, headers, 0);
  limit_silence();
  asio::async_write(socket(), asio::buffer(call.request),
                    then("sending to the proxy", &Transfer::read_header));
}

void Transfer::on_proxy_answer() {
  ProxyCall& call = *proxy_call_;
  int status = parser_->answer().status;
  if (status / 100 == 2) {
    connection_->behind_proxy = call.servers.front();
    proxy_call_.reset();
    return shake_hands();
  }
  call.servers.erase(call.servers.begin());
  if (!call.servers.empty()) return find_proxy();
  finish(Error(Code::kUnavailable,
               "the proxy answers " + std::to_string(status) + " to CONNECT " + call.target));
}

void Transfer::shake_hands() {
  if (request_.message.method.empty()) return finish({});
  error_code ignored;
  socket().socket().set_option(tcp::no_delay(true), ignored);
  if (!request_.tls) return send();
  if (options_.authority != Authority::kAny) {
    connection_->stream.set_verify_callback(
        [trusts = options_.trusts, named = asio::ssl::host_name_verification(request_.host)](
            bool good, asio::ssl::verify_context& chain) {
          return named(good || accept_authority(chain.native_handle(), trusts), chain);
        });
  }
  limit_silence();
  connection_->stream.async_handshake(asio::ssl::stream_base::client, then("TLS", &Transfer::send));
}

void Transfer::send() {
  limit_silence();
  with_stream([this](auto& stream) {
    asio::async_write(stream, asio::buffer(message_),
                      then(options_.steps.send, &Transfer::read_header));
  });
}

void Transfer::read_header() {
  parser_.emplace(proxy_call_ || request_.message.method == "HEAD", options_.max_header_bytes);
  limit_silence();
  receive();
}

void Transfer::read() {
  waiting_ = paused_;
  if (paused_) return;
  if (options_.keeps_connection && parser_->is_reusable() &&
      owner_->idle.size() < kMaxIdleConnections)
    owner_->idle.push_back(std::exchange(connection_, nullptr));
  if (parser_->is_done() || wanted_ == 0) return finish({});
  limit_silence();
  receive();
}

void Transfer::receive() {
  if (!piece_) piece_ = std::make_unique_for_overwrite<char[]>(kPieceBytes);
  with_stream([this](auto& stream) {
    stream.async_read_some(asio::buffer(piece_.get(), kPieceBytes),
                           [self = shared_from_this(), in_use = connection_](
                               error_code code, size_t bytes) { self->on_read(code, bytes); });
  });
}

void Transfer::on_read(error_code code, size_t bytes) {
  if (!handlers_.end) return;
  if (bytes > 0) reused_ = false;
  if (!code || code == asio::error::eof) {
    (void)(code ? parser_->finish() : parser_->feed({piece_.get(), bytes}));
    code = parser_->fault();
  }
  if (!parser_->has_head())
    return code ? fail(proxy_call_ ? "waiting for the proxy" : options_.steps.wait, code)
                : receive();
  if (proxy_call_) return on_proxy_answer();
  // Each handler may end this transfer, which clears `handlers_`.
  ClientAnswer& answer = parser_->answer();
  if (auto begin = std::exchange(handlers_.begin, nullptr)) begin(answer.status, answer.headers);
  size_t n = std::min(wanted_, answer.body.size());
  wanted_ -= n;
  if (auto data = handlers_.data; data && n > 0) data({answer.body.data(), n});
  answer.body.clear();
  if (!handlers_.end) return;
  if (code && wanted_ > 0) return finish(Error(Code::kUnavailable, "reading: " + code.message()));
  socket().expires_never();
  read();
}

void Transfer::fail(const std::string& step, const error_code& code) {
  // A connection that was kept may have been closed meanwhile: that says nothing about the server.
  if (reused_) return connect();
  std::string why = step + ": " + code.message();
  using beast::http::error;
  if (code == error::bad_line_ending || code == error::bad_version || code == error::bad_status ||
      code == error::bad_reason || code == error::bad_field || code == error::bad_value)
    why += "; the answer isn't valid HTTP/1.1";
  long fault = SSL_get_verify_result(connection_->stream.native_handle());
  if (fault != X509_V_OK && options_.authority != Authority::kAny) {
    why.append(": ").append(X509_verify_cert_error_string(fault));
    if (fault == X509_V_ERR_CERT_NOT_YET_VALID || fault == X509_V_ERR_CERT_HAS_EXPIRED)
      why += "; check the clocks of both machines";
  }
  finish(Error(Code::kUnavailable, why));
}

void Transfer::finish(Status status) {
  auto end = std::move(handlers_.end);
  drop();
  end(std::move(status));
}

class DownloadHandle final : public Download {
 public:
  DownloadHandle(std::shared_ptr<Downloader::Impl> owner, Result<ClientRequest> request,
                 Downloader::Handlers handlers)
      : transfer_(std::make_shared<Transfer>(std::move(owner), std::move(handlers))) {
    transfer_->start(std::move(request));
  }
  ~DownloadHandle() override { transfer_->drop(); }
  void pause(bool on) override { transfer_->pause(on); }

 private:
  std::shared_ptr<Transfer> transfer_;
};

}  // namespace

Downloader::Downloader(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

Downloader::~Downloader() {
  for (const auto& weak : impl_->fetches) {
    if (auto transfer = weak.lock()) transfer->drop();
  }
}

Result<std::unique_ptr<Downloader>> Downloader::create(asio::io_context& loop,
                                                       DownloadOptions options) {
  auto impl = std::make_shared<Impl>(loop, std::move(options));
  if (Status s = impl->set_tls(); !s) return s.error();
  return std::unique_ptr<Downloader>(new Downloader(std::move(impl)));
}

std::unique_ptr<Download> Downloader::get(const std::string& server, const std::string& target,
                                          const Headers& headers, Handlers handlers) {
  return std::make_unique<DownloadHandle>(impl_, request_to(server, "GET", target, headers, ""),
                                          std::move(handlers));
}

std::unique_ptr<Download> Downloader::post(const std::string& server, const std::string& target,
                                           const Headers& headers, std::string body,
                                           Handlers handlers) {
  return std::make_unique<DownloadHandle>(
      impl_, request_to(server, "POST", target, headers, std::move(body)), std::move(handlers));
}

std::unique_ptr<Download> Downloader::send(ClientRequest request, Handlers handlers) {
  return std::make_unique<DownloadHandle>(impl_, std::move(request), std::move(handlers));
}

void Downloader::fetch(Result<ClientRequest> request, size_t max_body,
                       std::function<void(Result<ClientAnswer>)> done) {
  auto answer = std::make_shared<ClientAnswer>();
  Handlers handlers{
      .begin =
          [answer](int status, const Headers& headers) {
            *answer = {status, headers, ""};
          },
      .data = [answer](std::string_view part) { answer->body += part; },
      .end = [answer, done = std::move(done)](
                 const Status& s) { s ? done(std::move(*answer)) : done(s.error()); }};
  auto transfer = std::make_shared<Transfer>(impl_, std::move(handlers), max_body);
  std::erase_if(impl_->fetches, [](const auto& weak) { return weak.expired(); });
  impl_->fetches.push_back(transfer);
  transfer->start(std::move(request));
}

}  // namespace kubus::http

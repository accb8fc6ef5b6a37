#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <deque>
#include <vector>

#include "services/common/net/http/connection.h"

namespace kubus::http {

namespace asio = boost::asio;
using boost::system::error_code;
using tcp = asio::ip::tcp;
using Acceptor = asio::basic_socket_acceptor<tcp, asio::io_context::executor_type>;

namespace {

constexpr std::chrono::seconds kAcceptPause(1);
constexpr std::chrono::seconds kCheckEvery(1);
constexpr std::chrono::seconds kMaxClose(2);
constexpr std::chrono::milliseconds kCheckCloseEvery(10);

}  // namespace

struct HttpServer::Impl : std::enable_shared_from_this<HttpServer::Impl> {
  Impl(asio::io_context& l, bus::Log& g, HttpOptions options, Handler handler)
      : loop(l), log(g), check(l), closed(l) {
    shared->options = std::move(options);
    shared->handler = std::move(handler);
  }
  Status set_tls();
  void renew_tls();
  Status listen(const std::string& address);
  void accept(Acceptor& acceptor);
  void serve(Socket socket);
  void accept_later(Acceptor& acceptor, error_code why);
  void check_deadlines();
  void wait_until_answered(Connection::Clock::time_point end, std::function<void()> done);

  asio::io_context& loop;
  bus::Log& log;
  std::shared_ptr<Connections> shared = std::make_shared<Connections>();
  std::deque<Acceptor> acceptors;
  asio::steady_timer check, closed;
  bool checking = false;
  std::string tls_files;  // as state_of() saw them
};

namespace {

// Raises this process's limit of descriptors, which is often 1,024, as far as it may. Returns the
// number of connections that fit, up to `count`.
size_t allow_connections(size_t count) {
  constexpr size_t kOthers = 256;
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= count + kOthers) return count;
  limit.rlim_cur = std::min<rlim_t>(limit.rlim_max, count + kOthers);
  ::setrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur - std::min<rlim_t>(kOthers, limit.rlim_cur / 2);
}

// Changes when one of the files with keys and certificates is replaced or written.
std::string state_of(const HttpOptions& options) {
  std::string out;
  for (const std::string* file :
       {&options.certificate_file, &options.key_file, &options.client_ca_file}) {
    struct stat now {};
    ::stat(file->c_str(), &now);
    out += std::to_string(now.st_ino) + " " + std::to_string(now.st_mtim.tv_sec) + "." +
           std::to_string(now.st_mtim.tv_nsec) + " ";
  }
  return out;
}

// Has the kernel end connections to machines that are gone, also while nothing is sent.
void keep_alive(Socket& socket) {
  using Idle = asio::detail::socket_option::integer<IPPROTO_TCP, TCP_KEEPIDLE>;
  using Interval = asio::detail::socket_option::integer<IPPROTO_TCP, TCP_KEEPINTVL>;
  constexpr int kSeconds = 15;
  error_code ignored;
  socket.set_option(asio::socket_base::keep_alive(true), ignored);
  socket.set_option(Idle(kSeconds), ignored);
  socket.set_option(Interval(kSeconds), ignored);
}

// Returns the connections in a list that stays valid while some of them end.
std::vector<std::shared_ptr<Connection>> owned(const Connections& server) {
  std::vector<std::shared_ptr<Connection>> all;
  all.reserve(server.all.size());
  for (Connection* c : server.all) all.push_back(c->shared_from_this());
  return all;
}

// Selects HTTP/2 if the client offers it.
int select_protocol(SSL*, const unsigned char** out, unsigned char* size,
                    const unsigned char* offered, unsigned offered_size, void*) {
  static constexpr unsigned char kServed[] = "\x02h2\x08http/1.1";
  unsigned char* selected = nullptr;
  if (SSL_select_next_proto(&selected, size, kServed, sizeof kServed - 1, offered, offered_size) !=
      OPENSSL_NPN_NEGOTIATED)
    return SSL_TLSEXT_ERR_NOACK;
  *out = selected;
  return SSL_TLSEXT_ERR_OK;
}

}  // namespace

void HttpServer::Impl::accept(Acceptor& acceptor) {
  acceptor.async_accept([self = shared_from_this(), &acceptor](error_code code, Socket socket) {
    if (code == asio::error::operation_aborted) return;
    if (code) return self->accept_later(acceptor, code);
    self->serve(std::move(socket));
    self->accept(acceptor);
  });
}

void HttpServer::Impl::serve(Socket socket) {
  if (!Connection::make_room(*shared)) return;
  error_code ignored;
  socket.set_option(tcp::no_delay(true), ignored);
  keep_alive(socket);
  renew_tls();
  std::make_shared<Connection>(std::move(socket), shared)->start();
  if (!std::exchange(checking, true)) check_deadlines();
}

// Without a pause, a process without free descriptors would do nothing but fail to accept.
void HttpServer::Impl::accept_later(Acceptor& acceptor, error_code why) {
  log.warn("cannot accept a connection: " + why.message());
  auto pause = std::make_shared<asio::steady_timer>(loop, kAcceptPause);
  pause->async_wait([self = shared_from_this(), &acceptor, pause](error_code) {
    if (acceptor.is_open()) self->accept(acceptor);
  });
}

// Ends the connections of clients that are too slow. Continues while there are connections.
void HttpServer::Impl::check_deadlines() {
  auto now = Connection::Clock::now();
  renew_tls();
  for (const auto& connection : owned(*shared)) connection->check(now);
  checking = !shared->all.empty();
  if (!checking) return;
  check.expires_after(
      std::min<Connection::Clock::duration>(kCheckEvery, shared->options.max_write_pause));
  check.async_wait([self = shared_from_this()](error_code code) {
    if (!code) self->check_deadlines();
  });
}

void HttpServer::Impl::wait_until_answered(Connection::Clock::time_point end,
                                           std::function<void()> done) {
  const auto& all = shared->all;
  bool busy = std::any_of(all.begin(), all.end(), [](Connection* c) { return c->is_busy(); });
  if (!busy || Connection::Clock::now() > end) return done();
  closed.expires_after(kCheckCloseEvery);
  closed.async_wait([self = shared_from_this(), end, done = std::move(done)](error_code code) {
    if (!code) self->wait_until_answered(end, done);
  });
}

Status HttpServer::Impl::set_tls() {
  const HttpOptions& options = shared->options;
  error_code code;
  auto failed = [&](const std::string& what) {
    return Error(Code::kUnavailable, what + ": " + code.message());
  };
  tls_files = state_of(options);
  if (!options.tls) return {};
  asio::ssl::context fresh(asio::ssl::context::tls_server);
  SSL_CTX_set_min_proto_version(fresh.native_handle(), TLS1_2_VERSION);
  if (fresh.use_certificate_chain_file(options.certificate_file, code))
    return failed(options.certificate_file);
  if (fresh.use_private_key_file(options.key_file, asio::ssl::context::pem, code))
    return failed(options.key_file);
  if (fresh.load_verify_file(options.client_ca_file, code)) return failed(options.client_ca_file);
  SSL_CTX_set_client_CA_list(fresh.native_handle(),
                             SSL_load_client_CA_file(options.client_ca_file.c_str()));
  // Sessions would carry a peer's identity past its certificate's end.
  SSL_CTX_set_session_cache_mode(fresh.native_handle(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(fresh.native_handle(), 0);
  if (options.max_streams > 0)
    SSL_CTX_set_alpn_select_cb(fresh.native_handle(), select_protocol, nullptr);
  fresh.set_verify_mode(asio::ssl::verify_peer, code);
  shared->tls = std::move(fresh);
  ++shared->tls_version;
  return {};
}

// Reads the files again if they have changed. Present connections keep their certificate, and end
// if the CA of their client is gone.
void HttpServer::Impl::renew_tls() {
  if (state_of(shared->options) == tls_files) return;
  if (Status s = set_tls(); !s) {
    log.warn("keeping the previous certificate: " + s.error().message);
  } else {
    log.info("using the new " + shared->options.certificate_file);
  }
}

Status HttpServer::Impl::listen(const std::string& on) {
  uint16_t& port = shared->options.port;
  error_code code;
  auto failed = [&](const std::string& what) {
    return Error(Code::kUnavailable, what + ": " + code.message());
  };
  auto address = asio::ip::make_address(on, code);
  if (code) return failed(on);
  tcp::endpoint endpoint(address, port);
  std::string shown = on + ":" + std::to_string(port);
  Acceptor& acceptor = acceptors.emplace_back(loop);
  if (acceptor.open(endpoint.protocol(), code)) return failed(shown);
  acceptor.set_option(Acceptor::reuse_address(true), code);
  if (acceptors.size() > 1) {
    int yes = 1;
    ::setsockopt(acceptor.native_handle(), IPPROTO_IP, IP_FREEBIND, &yes, sizeof yes);
    // Lets connections send after the address has moved to another machine. Their clients then
    // notice that they have ended; an idle watch would wait in silence.
    ::setsockopt(acceptor.native_handle(), IPPROTO_IP, IP_TRANSPARENT, &yes, sizeof yes);
  }
  if (acceptor.bind(endpoint, code)) return failed(shown);
  if (acceptor.listen(asio::socket_base::max_listen_connections, code)) return failed(shown);
  port = acceptor.local_endpoint(code).port();
  accept(acceptor);
  return {};
}

HttpServer::HttpServer(asio::io_context& loop, bus::Log& log, HttpOptions options, Handler handler)
    : impl_(std::make_shared<Impl>(loop, log, std::move(options), std::move(handler))) {}

HttpServer::~HttpServer() {
  error_code ignored;
  for (Acceptor& acceptor : impl_->acceptors) acceptor.close(ignored);
  impl_->shared->handler = [](std::shared_ptr<Exchange>) {};
}

Status HttpServer::start() {
  if (Status s = impl_->set_tls(); !s) return s;
  size_t& max_connections = impl_->shared->options.max_connections;
  max_connections = std::min(max_connections, allow_connections(max_connections));
  for (const std::string& address : impl_->shared->options.addresses) {
    if (Status s = impl_->listen(address); !s) return s;
  }
  return {};
}

void HttpServer::adopt(int descriptor) {
  Socket socket(impl_->loop);
  error_code code;
  socket.assign(tcp::v4(), descriptor, code);  // the family matters only for opening sockets
  if (code) {
    ::close(descriptor);
    return;
  }
  impl_->serve(std::move(socket));
}

void HttpServer::close(std::function<void()> done) {
  error_code ignored;
  for (Acceptor& acceptor : impl_->acceptors) acceptor.close(ignored);
  impl_->shared->closing = true;
  for (const auto& connection : owned(*impl_->shared)) connection->close();
  impl_->wait_until_answered(Connection::Clock::now() + kMaxClose, std::move(done));
}

uint16_t HttpServer::port() const {
  return impl_->shared->options.port;
}

}  // namespace kubus::http
